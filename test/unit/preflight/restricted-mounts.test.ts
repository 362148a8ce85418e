import { expect, test } from 'vitest'

import { restrictionProblems } from '#preflight/restricted-mounts.ts'
import { coded } from '../../facts.ts'
import { cluster, stopped } from '../observe/samples.ts'

const of = cluster()

/** The problems of a new host with these mounts. */
function problems(restricted: Record<string, 'ro' | 'noexec'>, files = stopped(of, 'node1').files) {
  const on = {
    ...stopped(of, 'node1'),
    files,
    mounts: ['/', '/opt', '/opt/bin', '/usr'],
    restricted: new Map(Object.entries(restricted)),
  }
  return restrictionProblems(of, 'node1', on).map(({ error, warning }) => ({
    code: error.code,
    message: error.message,
    warning,
  }))
}

test('refuses a file system on which systemd cannot run etcd', () => {
  expect(problems({ '/opt': 'noexec' })).toEqual([coded('mount-restricted', '/opt/etcd/bin', 'noexec')])
})

test('refuses a directory that cannot be created', () => {
  expect(problems({ '/opt': 'ro' })).toEqual([coded('mount-restricted', '/opt/etcd/bin', 'read-only')])
})

test('only warns if the wrapper of etcdctl has no place: the member runs without it', () => {
  expect(problems({ '/usr': 'ro' })).toEqual([])
  expect(problems({ '/usr': 'ro', '/opt/bin': 'ro' })).toEqual([
    { ...coded('wrapper-not-installed', '/usr/local/bin/etcdctl'), warning: true },
  ])
})

test('accepts other mounts', () => {
  expect(problems({ '/boot': 'ro', '/tmp': 'noexec' })).toEqual([])
})
