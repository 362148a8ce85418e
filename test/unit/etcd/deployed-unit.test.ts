import { describe, expect, test } from 'vitest'

import { deployedUnit } from '#deployed/service/deployed-unit.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { cluster } from '../observe/samples.ts'

const standard = cluster()
const custom = cluster({
  paths: { config: '/etc/e2', bin: '/opt/x' },
  service: { name: 'etcd-x', user: 'e', dropIn: ['MemoryHigh=2G', 'Environment=A=b'] },
})
const withWal = cluster({ paths: { data: '/srv/data', wal: '/srv/wal' } })

function value(of: Cluster, systemd: number, running?: string): string {
  const [node] = of.nodes
  if (node === undefined) throw new Error('a node')
  return deployedUnit(clusterOn(of, node), node, { systemd, running })
}

describe('DEPLOYED_UNIT', () => {
  // Any other value would restart every deployed member.
  test.each([
    ['the defaults', standard, 219, 'a11f34270ae884a8'],
    ['the defaults', standard, 231, 'ef70f72b95746873'],
    ['the defaults', standard, 252, '37011f5d8dfd7099'],
    ['a directory for the WAL', withWal, 219, '1729caa703f22fad'],
    ['a directory for the WAL', withWal, 238, '28e8508731d879e2'],
    ['a directory for the WAL', withWal, 239, '9bf2db5f467a6448'],
    ['other paths and lines of service.dropIn', custom, 252, '290cef9ff2850883'],
  ])('is what the first release wrote for %s with systemd %i', (_, of, systemd, expected) => {
    expect(value(of, systemd)).toBe(expected)
  })

  test('stays the same if systemd is upgraded', () => {
    for (const [before, after] of [
      [219, 252],
      [252, 219],
      [238, 239],
    ] as const)
      expect(value(standard, after, value(standard, before))).toBe(value(standard, before))
  })

  test('changes with the inventory settings that the unit contains', () => {
    const started = value(standard, 252)
    for (const parts of [
      { service: { dropIn: ['CPUWeight=500'] } },
      { service: { user: 'other' } },
      { paths: { data: '/srv/etcd' } },
      { paths: { bin: '/usr/lib/etcd' } },
    ])
      expect(value(cluster(parts), 252, started)).not.toBe(started)
  })
})
