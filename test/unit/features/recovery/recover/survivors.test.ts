import { expect, test } from 'vitest'

import { hasStoredAll } from '#features/recovery/recover/survivors.ts'
import type { ReachedHost } from '#observe/state.ts'

function member(status: object = {}, environment = {}): ReachedHost {
  const idle = { leader: undefined, revision: 7n, raftIndex: 20n, raftAppliedIndex: 20n }
  return { process: { environment }, etcd: { status: { ...idle, ...status } } } as ReachedHost
}

test('a member without a leader may be killed if its file has all that it has applied', () => {
  expect(hasStoredAll(member(), 7)).toBe(true)
})

test.each<[string, ReachedHost, number | undefined]>([
  ['its file lags', member(), 6],
  ['its file cannot be read', member(), undefined],
  ['it has a leader', member({ leader: 'a1' }), 7],
  ['it still applies its log', member({ raftAppliedIndex: 19n }), 7],
  ['it does not tell what it has applied', member({ raftAppliedIndex: undefined }), 7],
  ['it may write leases and users late', member({}, { ETCD_BACKEND_BATCH_INTERVAL: '10s' }), 7],
])('a member gets its time to stop if %s', (_, on, stored) => {
  expect(hasStoredAll(on, stored)).toBe(false)
})
