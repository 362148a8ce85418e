import { describe, expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import { recordedRestoration } from '#features/recovery/restore/abort.ts'
import type { Restoration } from '#features/recovery/restore/recorded.ts'
import { restoreEvidence, restoreState } from '#features/recovery/restore/state.ts'
import type { ObservedHost, ObservedState, ReachedHost } from '#observe/state.ts'
import { away, cluster, memberDirectories, stopped } from '../../../observe/samples.ts'

const three = cluster()
const names = ['node1', 'node2', 'node3']
const wiped = stopped(three, 'node1')
const old: ReachedHost = { ...wiped, files: memberDirectories() }
const renamed: ReachedHost = { ...wiped, dataEntries: ['member.2027-01-01T000000Z'] }
const restored: ReachedHost = { ...old, formed: old.formed && { ...old.formed, clusterId: 'dd' } }

const fromFile = { clusterId: 'cc', survivors: names, gone: [] }
const fromNode1 = { ...fromFile, onHost: { host: 'node1', path: '/db', sizeBytes: 1, inode: '7' } }

/** The subsets of hosts that are lost, in the order of the results below. */
const subsets = ['', '1', '2', '3', '12', '13', '23', '123']

function observe(hosts: readonly ObservedHost[], lost = ''): ObservedState {
  return { hosts: new Map(names.map((name, index) => [name, lost.includes(name.slice(-1)) ? away : hosts[index]!])) }
}

// What `--abort` does, and whether a rerun chooses the data again and asks, or keeps the recorded data.
const back = 'works, chooses again'
const blind = 'unknown, chooses again'
const onward = 'too late, keeps the data'
const other = 'too late, chooses again'

type Recorded = Pick<Restoration, 'clusterId' | 'survivors' | 'gone' | 'onHost'>

// oxfmt-ignore
const table: [string, Recorded, ObservedHost[], string | undefined, string[]][] = [
  //                                       record     hosts                          in pki/    none    1       2       3       1, 2    1, 3    2, 3    all
  ['no data is renamed',                   fromFile,  [old, old, old],               'cc',      [back,   back,   back,   back,   back,   back,   back,   blind]],
  ['no data is renamed, source on node1',  fromNode1, [old, old, old],               'cc',      [back,   back,   back,   back,   back,   back,   back,   blind]],
  ['two disks were wiped',                 fromFile,  [old, wiped, wiped],           'cc',      [back,   blind,  back,   back,   blind,  blind,  back,   blind]],
  ['all disks were wiped',                 fromFile,  [wiped, wiped, wiped],         'cc',      [onward, blind,  blind,  blind,  blind,  blind,  blind,  blind]],
  ['one member is renamed',                fromFile,  [renamed, old, old],           'cc',      [back,   back,   back,   back,   back,   back,   blind,  blind]],
  ['the source is renamed',                fromNode1, [renamed, old, old],           'cc',      [onward, back,   onward, onward, back,   back,   onward, blind]],
  ['two members are renamed',              fromFile,  [renamed, renamed, old],       'cc',      [onward, back,   back,   onward, back,   blind,  blind,  blind]],
  ['all are renamed',                      fromFile,  [renamed, renamed, renamed],   'cc',      [onward, onward, onward, onward, blind,  blind,  blind,  blind]],
  ['all are renamed, source on node1',     fromNode1, [renamed, renamed, renamed],   'cc',      [onward, other,  onward, onward, blind,  blind,  onward, blind]],
  ['pki/ has the end',                     fromFile,  [renamed, renamed, renamed],   undefined, [onward, onward, onward, onward, onward, onward, onward, onward]],
  ['pki/ has the end, source on node1',    fromNode1, [renamed, renamed, renamed],   undefined, [onward, other,  onward, onward, other,  other,  onward, other]],
  ['node1 may have served',                fromNode1, [restored, renamed, renamed],  'dd',      [onward, onward, onward, onward, onward, onward, onward, onward]],
  ['all have served, and pki/ is older',   fromNode1, [restored, restored, restored], 'cc',     [onward, onward, onward, onward, onward, onward, onward, blind]],
]

describe.each(table)('%s', (_, recorded, hosts, recordedId, results) => {
  test.each(subsets.map((lost, index) => [lost, results[index]] as const))('lost: "%s"', (lost, result) => {
    const { abort, rerun } = restoreState(recorded, restoreEvidence(three, recorded, observe(hosts, lost), recordedId))
    expect(`${abort}, ${rerun}`).toBe(result)
  })

  test('--abort, which does not read pki/, works in the same cases', () => {
    const record = { name: 'recover', args: recorded, finish: 'recover' } as unknown as OperationRecord
    const kinds = subsets.map((lost) => recordedRestoration.progress(three, record, observe(hosts, lost)).kind)
    expect(kinds.map((kind) => kind === 'nothing')).toEqual(results.map((result) => result === back))
  })
})

test.each<[string, ObservedHost, string]>([
  ['has the data of the new cluster, but no marker yet', { ...old, formed: undefined }, 'given up'],
  ['has data that was restored by hand', { ...old, logIds: { clusterId: 'dd', memberId: 'a1' } }, 'in place'],
])('a survivor that %s', (_, host, oldData) => {
  expect(restoreEvidence(three, fromFile, observe([host, old, old]), 'cc').oldData.get('node1')).toBe(oldData)
})
