import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import { importNextCa } from '../support/import-next-ca.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

const rotate = ['rotate-certs', '--ca', '--no-snapshot', '--allow-downtime']
const finish = [...rotate, '--continue', '--no-pause']
/** `pki/` does not have the next CA yet. */
const early = { killAfter: '"record-written"' }
let site: Site

beforeAll(async () => {
  process.env['ETCD_STATE_PASSPHRASE'] = 'gulf-tidbit-overdue-snare-woven-clamp'
  const ca = companyCa()
  site = await newCluster(['node1'], {
    state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
    tls: { signer: { ca: ca.chain, signWith: ca.signWith() } },
  })
})
afterAll(() => site.remove())

test('a colleague with the old inventory finishes the move away from a signer', async () => {
  const colleague = await newSite({ ...site.inventory, nodes: ['node1'], from: site })
  onTestFinished(colleague.remove)
  site.edit({ tls: {} })
  expect((await site.run(rotate, early)).signal).toBe('SIGKILL')
  await expectDone(colleague.run(finish))
  expect((await openSiteStore(colleague)).signerCa()).toBeUndefined()
})

test('--continue leads to the imported CA that the killed command has named', async () => {
  const next = await importNextCa(site)
  expect((await site.run([...rotate, '--to', 'imported'], early)).signal).toBe('SIGKILL')
  await expectDone(site.run(finish))
  expect((await openSiteStore(site)).trusted).toEqual([next])
})

test('a paused rotation is not forgotten after down and a restore', async () => {
  const [next, file] = [await importNextCa(site), join(site.folder, 'saved.db')]
  await expectDone(site.run([...rotate, '--to', 'imported']))
  await expectDone(site.run(['snapshot save', file]))
  await expectDone(site.run(['down', '--yes']))
  await expectDone(site.run(['snapshot restore', file, '--yes']))
  expect(await site.run('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('rotation-unrecorded') })
  const refused = await site.run(finish)
  expect(problemsOf(refused), eventText(refused)).toMatchObject([{ code: 'rotation-unrecorded' }])
  await expectDone(site.run(rotate))
  await expectDone(site.run(finish))
  expect((await openSiteStore(site)).trusted).toEqual([next])
})
