import { expect, test } from 'vitest'

import { restrictionProblems } from '#preflight/restricted-mounts.ts'
import { cluster, stopped } from '../observe/samples.ts'

const of = cluster()

/** Errors, and warnings with `!`, on a new host with these mounts. */
function problems(restricted: Record<string, 'ro' | 'noexec'>, files = stopped(of, 'node1').files): string[] {
  const on = {
    ...stopped(of, 'node1'),
    files,
    mounts: ['/', '/opt', '/opt/bin', '/usr'],
    restricted: new Map(Object.entries(restricted)),
  }
  return restrictionProblems(of, 'node1', on).map(
    ({ error, warning }) => `${warning === true ? '! ' : ''}${error.message}`,
  )
}

test('refuses a file system on which systemd cannot run etcd', () => {
  expect(problems({ '/opt': 'noexec' })).toEqual([
    '/opt/etcd/bin is on a file system that is mounted noexec, so that systemd cannot run etcd',
  ])
})

test('refuses a directory that cannot be created', () => {
  expect(problems({ '/opt': 'ro' })).toEqual(['/opt/etcd/bin is on a file system that is mounted read-only'])
})

test('only warns if the wrapper of etcdctl has no place: the member runs without it', () => {
  expect(problems({ '/usr': 'ro' })).toEqual([])
  expect(problems({ '/usr': 'ro', '/opt/bin': 'ro' })).toEqual([
    expect.stringMatching(/^! \/usr\/local\/bin\/etcdctl cannot be installed/),
  ])
})

test('accepts other mounts', () => {
  expect(problems({ '/boot': 'ro', '/tmp': 'noexec' })).toEqual([])
})
