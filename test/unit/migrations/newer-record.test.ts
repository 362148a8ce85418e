import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { operationText, type OperationRecord } from '#engine/operation.ts'
import { recordVersion } from '#migrations/operation-record.ts'
import { parseHostRecord } from '#observe/parse/host-record.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkAdmitted, unfinishedOperation } from '#preflight/unfinished.ts'
import { openState } from '#state/state.ts'
import { away, cluster as sampleCluster, host } from '../observe/samples.ts'
import { temporaryFolder } from '../pki/openssl.ts'

const cluster = sampleCluster()
const local: OperationRecord = {
  name: 'rotate-certs --ca',
  args: { from: 1, direction: 'forward' },
  finish: 'etcd-deploy rotate-certs --ca --continue',
  since: '2026-11-20T10:00:00Z',
  controller: 'ana@laptop',
  told: [],
}
const present = operationText(local)
const newer = JSON.stringify({ ...JSON.parse(present), version: recordVersion + 1 })

test('a newer record of the controller is refused with its path', async () => {
  const state = openState({ ...cluster, file: join(temporaryFolder(), 'inventory.ts') })
  mkdirSync(dirname(state.recordPath))
  writeFileSync(state.recordPath, newer)
  await expect(state.record.read()).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringContaining(state.recordPath),
  })
})

test.for<[string, (string | undefined)[], OperationRecord | undefined]>([
  ['without a local record', [newer, newer, newer], undefined],
  ['although this controller has begun the operation', [newer, newer, present], local],
  ['if the other hosts cannot be reached', [newer, undefined, undefined], local],
])('newer records on the hosts are not resumed %s', ([, texts, record]) => {
  const observed = hostsWith(texts)
  const unfinished = unfinishedOperation(observed, record)
  expect(checkAdmitted({ command: 'rotate-certs --ca' }, unfinished, { cluster, observed })).toMatchObject([
    { error: { code: 'operation-unfinished', message: 'an operation record was written by a newer etcd-deploy' } },
  ])
})

test('one host with a newer record does not block the operation of this controller', () => {
  expect(unfinishedOperation(hostsWith([newer, present, present]), local)).toBe(local)
})

/** A host without a text is unreachable. */
function hostsWith(texts: readonly (string | undefined)[]): ObservedState {
  const hosts = cluster.nodes.map(({ name }, index) => {
    const text = texts[index]
    return [
      name,
      text === undefined ? away : host(cluster, name, { operation: parseHostRecord(cluster, text) }),
    ] as const
  })
  return { hosts: new Map(hosts) }
}
