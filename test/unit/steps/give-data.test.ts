import { expect, test } from 'vitest'

import { reached, type ObservedFile, type ReachedHost } from '#observe/state.ts'
import { changeDataOwner } from '#steps/directories.ts'
import { cluster, host, stopped } from '../observe/samples.ts'

const of = cluster({ paths: { wal: '/wal' } })

function withOwner(on: ReachedHost, owner: string): ReachedHost {
  const directory: ObservedFile = { type: 'directory', mode: 0o700, owner, group: 'etcd', size: 0, modifiedS: 0 }
  return { ...on, files: new Map([['/var/lib/etcd/member', directory]]) }
}

test('the data of a reinstalled host is given to etcd once, with the log on its own disk', () => {
  const on = withOwner(stopped(of, 'node1'), 'UNKNOWN')
  const [change] = changeDataOwner(of, 'node1', on)
  expect(change?.script.args).toEqual(['etcd:etcd', '/var/lib/etcd/member', '/wal/member'])
  const after = change && reached(change.predict({ hosts: new Map([['node1', on]]) }), 'node1')
  expect(after && changeDataOwner(of, 'node1', after)).toEqual([])
})

test('the data of a running member keeps its owner', () => {
  expect(changeDataOwner(of, 'node1', withOwner(host(of, 'node1'), 'root'))).toEqual([])
})

test('data of the right owner needs no change', () => {
  expect(changeDataOwner(of, 'node1', withOwner(stopped(of, 'node1'), 'etcd'))).toEqual([])
})
