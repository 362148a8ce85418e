import { expect, test } from 'vitest'

import { describeDifferences, differencesBetween } from '#desired/compare-process.ts'
import type { DesiredMember } from '#desired/state.ts'
import type { ObservedProcess } from '#observe/state.ts'

test.each([
  ['ETCD_HEARTBEAT_INTERVAL', true],
  ['DEPLOYED_TRUST', true],
  ['GOMAXPROCS', true],
  ['ETCD_INITIAL_CLUSTER_STATE', false],
  ['UNIT_CHECKSUM', false],
  ['HTTPS_PROXY', false],
  ['no_proxy', false],
])('a change of %s is a reason to restart the member: %s', (name, restarts) => {
  expect(differencesBetween({ [name]: 'a' }, {})).toEqual(restarts ? [name] : [])
  expect(differencesBetween({ [name]: 'a' }, { [name]: 'b' })).toEqual(restarts ? [name] : [])
})

function reasonFor(running: Record<string, string>, desired: Record<string, string>): string {
  const process = { executable: '/usr/local/bin/etcd', environment: running } as ObservedProcess
  return describeDifferences(process, { environment: desired } as DesiredMember)
}

test('the reason for a restart has the values of a setting, but only the names of many long ones', () => {
  expect(reasonFor({ ETCD_HEARTBEAT_INTERVAL: '100' }, { ETCD_HEARTBEAT_INTERVAL: '200' })).toBe(
    'it runs with ETCD_HEARTBEAT_INTERVAL=100 instead of 200',
  )
  const names = ['ADVERTISE_CLIENT', 'LISTEN_CLIENT', 'LISTEN_METRICS', 'LISTEN_PEER']
  const urls = (address: string): Record<string, string> =>
    Object.fromEntries(names.map((name) => [`ETCD_${name}_URLS`, `https://${address}:2379`]))
  expect(reasonFor({ ...urls('10.0.0.2'), DEPLOYED_TRUST: 'a' }, urls('10.0.0.9'))).toBe(
    'it trusts the previous CA bundle; it runs with other values of ETCD_ADVERTISE_CLIENT_URLS, ETCD_LISTEN_CLIENT_URLS, ETCD_LISTEN_METRICS_URLS and 1 more',
  )
})
