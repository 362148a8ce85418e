import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'
import { discardRollbackFiles } from '#steps/discard-rollback-files.ts'
import { cluster, etcd, host, stopped } from '../observe/samples.ts'

const of = cluster()
const { env, previousDir } = layoutOf(of)
const desired: DesiredState = {
  cluster: of,
  formation: { kind: 'formed', token: 't', clusterId: 'cc' },
  members: new Map(),
}
const written = 'ETCD_NAME=node1\nETCD_SNAPSHOT_COUNT=20000\n# Ignored by etcd:\nETCD_INITIAL_CLUSTER_STATE=existing\n'
const files = new Map([
  [env, file(written)],
  [previousDir, file()],
])
const running = { ETCD_NAME: 'node1', ETCD_SNAPSHOT_COUNT: '20000', ETCD_INITIAL_CLUSTER_STATE: 'new' }

test('backups are removed once the member is healthy with the current files', () => {
  const [change, ...more] = changesOf(host(of, 'node1', { files, process: process(running) }))
  expect(change).toMatchObject({ host: 'node1', script: { args: [previousDir] } })
  expect(change).not.toHaveProperty('takesDown')
  expect(more).toEqual([])
})

test('removed backups need no further change', () => {
  const observed = { hosts: new Map([['node1', host(of, 'node1', { files, process: process(running) })]]) }
  const [change] = discardRollbackFiles.next(desired, observed)
  expect(discardRollbackFiles.next(desired, change?.predict(observed) ?? observed)).toEqual([])
})

test.each(['.new', '.next'])('a directory previous%s is removed too', (suffix) => {
  const left = new Map([
    [env, file(written)],
    [previousDir + suffix, file()],
  ])
  const observed = { hosts: new Map([['node1', host(of, 'node1', { files: left, process: process(running) })]]) }
  const [change] = discardRollbackFiles.next(desired, observed)
  expect(change).toMatchObject({ host: 'node1', script: { args: [previousDir] } })
  expect(discardRollbackFiles.next(desired, change?.predict(observed) ?? observed)).toEqual([])
})

test.each<[string, ReachedHost]>([
  [
    'the process has other settings',
    host(of, 'node1', { files, process: process({ ...running, ETCD_SNAPSHOT_COUNT: '10000' }) }),
  ],
  [
    'the member is unhealthy',
    host(of, 'node1', { files, process: process(running), etcd: etcd(of, 'node1', { healthy: false }) }),
  ],
  [
    'the process runs a replaced binary',
    host(of, 'node1', { files, process: { ...process(running), executable: '/opt/etcd/bin/etcd (deleted)' } }),
  ],
  ['the member is stopped', { ...stopped(of, 'node1'), files }],
  ['no backups exist', host(of, 'node1', { files: new Map([[env, file(written)]]), process: process(running) })],
])('no change is needed if %s', (_, on) => {
  expect(changesOf(on)).toEqual([])
})

function changesOf(on: ReachedHost) {
  return discardRollbackFiles.next(desired, { hosts: new Map([['node1', on]]) })
}

function process(environment: Record<string, string>): NonNullable<ReachedHost['process']> {
  return { executable: '', upS: 9, environment }
}

function file(text?: string): ObservedFile {
  const rights = { mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0 }
  return text === undefined ? { type: 'directory', ...rights } : { type: 'file', ...rights, text }
}
