import { expect, test } from 'vitest'

import { readSpace } from '#observe/parse/files.ts'
import { spaceProblems } from '#preflight/disk-space.ts'
import { coded } from '../../facts.ts'
import { cluster, host } from '../observe/samples.ts'

const of = cluster()
const [node1] = of.nodes
const copy = 'member.2026-12-23T015502Z'
const full = { space: new Map([['/var/lib/etcd', { freeKiB: 50 * 1024, fileSystem: 'xfs' }]]) }
const next = (parts: Parameters<typeof host>[2], hasQuorum: boolean) =>
  spaceProblems(of, node1!, host(of, 'node1', { ...full, ...parts }), { hasQuorum })[0]

test('warns while the member still runs, and refuses its start', () => {
  expect(next({}, true)).toMatchObject({ warning: true, error: coded('disk-full', '50 MiB') })
  expect(next({ process: undefined }, true)?.warning).toBeUndefined()
})

test('names the command that deletes old data, but only while the cluster has quorum and needs none of it', () => {
  const dataEntries = ['member', copy]
  expect(next({ dataEntries }, true)?.error.next[0]).toMatch(new RegExp(`--on node1 -- rm -r /var/lib/etcd/${copy}$`))
  expect(next({ dataEntries }, false)?.error.next.join()).not.toContain('rm -r')
  expect(next({}, true)?.error.next.join()).not.toContain('rm -r')
})

test('refuses a host that lacks space for the binaries of etcd', () => {
  const space = new Map([[of.paths.bin, { freeKiB: 10 * 1024, fileSystem: 'tmpfs' }]])
  const found = (cluster: typeof of) =>
    spaceProblems(cluster, node1!, host(of, 'node1', { space }), { hasQuorum: true })
  expect(found(of)).toMatchObject([{ error: coded('disk-full', '10 MiB', '/opt/etcd/bin', 80) }])
  expect(found(cluster({ binaries: { installed: '/opt/etcd/bin' } }))).toEqual([])
})

test.each([
  ['xfs 0', 1],
  ['xfs 5000', 0],
  ['btrfs ', 0],
])('a disk with space that reports "%s" for its type and inodes has %i warnings', (reported, count) => {
  const space = readSpace([`/var/lib/etcd 9000000 ${reported}`])
  const found = spaceProblems(of, node1!, host(of, 'node1', { space }), { hasQuorum: true })
  const warning = { warning: true, error: { next: [expect.stringMatching(/--on node1 -- df -i \/var\/lib\/etcd$/)] } }
  expect(found).toMatchObject(Array.from({ length: count }, () => warning))
})
