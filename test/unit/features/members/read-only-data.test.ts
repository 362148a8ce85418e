import { expect, test } from 'vitest'

import { checkWritableData } from '#features/members/read-only-data.ts'
import { removedHostProblems } from '#features/members/removed-host.ts'
import type { ObservedFile } from '#observe/state.ts'
import { cluster, host, reading } from '../../observe/samples.ts'

const of = cluster()
const directory: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 }

function withReadOnly(mount: string) {
  const on = host(of, 'node3', {
    files: new Map(['/var/lib/etcd', '/var/lib/etcd/member'].map((path) => [path, directory])),
    mounts: ['/', '/var/lib/etcd'],
    restricted: new Map([[mount, 'ro']]),
  })
  const { observed } = reading({ node3: on })
  return {
    join: checkWritableData(of, 'node3', observed),
    cleanup: removedHostProblems(of, 'node3', on, observed, 'c3'),
  }
}

test('a read-only data disk refuses a new member and the cleanup, and the advice names the directory', () => {
  const error = { code: 'disk-read-only', next: expect.arrayContaining([expect.stringContaining('-T /var/lib/etcd,')]) }
  expect(withReadOnly('/var/lib/etcd')).toMatchObject({ join: [{ error }], cleanup: [{ error }] })
})

test('another read-only file system does not matter', () => {
  expect(withReadOnly('/')).toEqual({ join: [], cleanup: [] })
})
