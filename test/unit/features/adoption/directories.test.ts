import { expect, test } from 'vitest'

import type { DesiredState } from '#desired/state.ts'
import { compareDirectories } from '#features/adoption/differences/directories.ts'
import { checkUnmanagedHosts } from '#features/adoption/obstacles/preflight.ts'
import { asMember } from '#found/as-member.ts'
import type { ObservedFile, ObservedState, ReachedHost } from '#observe/state.ts'
import { directories } from '#steps/directories.ts'
import { cluster, host } from '../../observe/samples.ts'
import { unmanagedMember } from './samples.ts'

const of = cluster({ paths: { data: '/data' }, service: { name: 'etcd-main' } })
const etcd = unmanagedMember(1).etcd ?? expect.fail()

function observing(
  path: string,
  access: string,
  parts: Partial<ReachedHost>,
  type: ObservedFile['type'] = 'directory',
): ObservedState {
  const [owner = '', group = '', mode = ''] = access.split(/[: ]/)
  const file = { type, owner, group, mode: Number.parseInt(mode, 8), size: 0, modifiedS: 0 }
  return { hosts: new Map([['node1', host(of, 'node1', { files: new Map([[path, file]]), ...parts })]]) }
}

test.each([
  ['root:root 755', 'lost+found', 'etcd:etcd 700'],
  ['root:root 755', 'app', 'etcd:root 755'],
  ['root:app 2770', '.app', 'etcd:app 2770'],
  ['app:app 755', 'app', 'app:etcd 775'],
  ['UNKNOWN:UNKNOWN 700', 'app', 'UNKNOWN:etcd 770'],
  ['etcd:etcd 755', 'bin', undefined],
  ['root:root 1777', 'member.old', undefined],
  ['app:app 750', 'app', undefined],
])('adopt announces what up does to a directory of %s with %s: %s', (now, entry, after) => {
  const observed = observing('/data', now, { dataEntries: ['member', entry] })
  const compare = (state: ObservedState) => compareDirectories(of, new Map([['node1', etcd]]), state)
  expect(compare(observed).differences.map((each) => each.after)).toEqual(after === undefined ? [] : [after])
  expect(compare(observed).obstacles).toHaveLength(now === 'app:app 750' ? 1 : 0)
  const change = directories.next({ cluster: of } as DesiredState, observed)[0] ?? expect.fail()
  expect(change.script.args?.includes('/data')).toBe(after !== undefined)
  expect(compare(change.predict(observed)).differences).toEqual([])
})

test.each([
  ['/data', 'none bind'],
  ['/data/member/wal', "systemctl stop 'etcd.service'"],
])('a link at %s is an obstacle before the conversion', (path, advice) => {
  const on = { found: asMember(etcd, new Date()), unit: { ...host(of, 'node1').unit, loaded: false } }
  const problems = checkUnmanagedHosts(of, ['node1'], observing(path, 'root:root 777', on, 'link'))
  expect(problems.map(({ error }) => error.next.join())).toEqual([expect.stringContaining(advice)])
})
