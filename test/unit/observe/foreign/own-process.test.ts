import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { returningMark } from '#observe/foreign/own-process.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import type { ObservedFile, OtherEtcd, ReachedHost } from '#observe/state.ts'
import { cluster, host } from '../samples.ts'

const of = cluster()
const layout = layoutOf(of)
const file = (text = ''): ObservedFile => ({
  type: 'file',
  mode: 0o644,
  owner: 'root',
  group: 'root',
  size: 1,
  modifiedS: 0,
  text,
})
const unit = (data = '/var/lib/etcd'): [string, ObservedFile] => [
  layout.unit,
  file(
    `# Managed by etcd-deploy for cluster ${of.name};\nRequiresMountsFor=${data}\nEnvironmentFile=/etc/etcd/etcd.env\n`,
  ),
]
const byHand: OtherEtcd = { pid: '77', unit: 'ssh.service', listening: [], folders: ['/var/lib/etcd/member'] }

function problems(files: [string, ObservedFile][], more: Partial<ReachedHost>) {
  const hostState = host(of, 'node1', { process: undefined, files: new Map(files), ...more })
  return checkForeignTraces(of, 'node1', hostState).map(({ error }) => error)
}

test.each<[string, [string, ObservedFile][], Partial<ReachedHost>, string[]]>([
  ['a process on the data of our unit', [unit()], { others: [byHand] }, ['outside-unit']],
  ['a process that cannot be killed', [unit()], { unkillablePid: '77' }, ['disk-hangs']],
  ['an etcd with other data', [unit()], { others: [{ ...byHand, folders: ['/srv/member'] }] }, []],
  ['the member of another inventory', [unit()], { others: [{ ...byHand, isManaged: true }] }, []],
  ['an etcd on data that our unit does not use', [unit('/srv/etcd')], { others: [byHand] }, []],
  ['the previous etcd during a conversion', [unit(), [layout.adopting, file()]], { others: [byHand] }, []],
  ['the previous etcd during its return', [unit(), [returningMark(of), file()]], { others: [byHand] }, []],
])('judges %s', (_, files, more, codes) => {
  expect(problems(files, more).map(({ code }) => code)).toEqual(codes)
})

test('a process ID from a host does not become code in the advice', () => {
  const [error] = problems([unit()], { others: [{ ...byHand, pid: '1;reboot' }] })
  expect(error?.next.join()).toContain('kill 1%3Breboot;')
})
