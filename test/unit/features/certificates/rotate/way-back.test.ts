import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { createPki } from '#pki/open.ts'
import { beginOperation } from '#session/operation/record.ts'
import { readCommandsToEnd } from '#session/operation/ways-out.ts'
import { reading } from '../../../observe/samples.ts'
import { sampleSession } from '../../../session/sample-session.ts'

test('--abort is suggested only until the rotation ends trust in the old CA', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'way-back-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const about = { key: 'ecdsa-p256', subject: {} } as const
  const store = await createPki(join(folder, 'pki'), 'prod', { ...about, caYears: 1, leafDays: 9 }, new Date())
  const session = sampleSession({ state: { openPki: () => Promise.resolve(store) } })
  const finish = 'etcd-deploy rotate-certs --ca --continue'
  const record = beginOperation({ name: 'rotate-certs --ca', args: { from: 1 }, finish })
  const advice = () => readCommandsToEnd(session, record, reading().observed)
  const both = [`finish it: ${finish}`, expect.stringContaining('rotate-certs --ca --abort')]

  const next = await store.beginCa({ ...about, from: 'new', years: 1, notBefore: new Date() })
  expect(await advice()).toEqual(both)
  await store.issueFrom(next)
  expect(await advice()).toEqual(both)
  await store.trustOnly([next])
  expect(await advice()).toEqual([`finish it: ${finish}`])
})
