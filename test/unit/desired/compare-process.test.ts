import { expect, test } from 'vitest'

import { differencesBetween } from '#desired/compare-process.ts'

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
