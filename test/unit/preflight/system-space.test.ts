import { expect, test } from 'vitest'

import type { ReachedHost } from '#observe/state.ts'
import { systemSpaceProblems } from '#preflight/system-space.ts'
import { coded, type Facts } from '../../facts.ts'
import { cluster, host } from '../observe/samples.ts'

const disk = (path: string, freeKiB: number, freeInodes = 1000, fileSystem = 'xfs'): Partial<ReachedHost> => ({
  systemSpace: new Map([[path, { freeKiB, freeInodes, fileSystem }]]),
})

test.each<[string, Partial<ReachedHost>, Facts[]]>([
  ['a small /run', disk('/run', 40_000), []],
  ['a /run in which systemd cannot reload', disk('/run', 15_000), [coded('disk-full', '/run')]],
  ['a /run without inodes', disk('/run', 40_000, 0), [coded('disk-full', '/run')]],
  ['a /run without a size', disk('/run', 0, 1000, 'ramfs'), []],
  ['little room for certificates', disk('/etc/etcd', 15_000), []],
  ['no room for certificates', disk('/etc/etcd', 0), [coded('disk-full', '/etc/etcd')]],
  [
    'a read-only /run',
    { ...disk('/run', 40_000), mounts: ['/', '/run'], restricted: new Map([['/run', 'ro']]) },
    [coded('disk-read-only', '/run')],
  ],
])('judges %s', (_, more, expected) => {
  const problems = systemSpaceProblems('node1', host(cluster(), 'node1', more))
  expect(problems).toMatchObject(expected.map((error) => ({ error, warning: true })))
})
