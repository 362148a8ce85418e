import { expect, test } from 'vitest'

import { requiredUnits } from '#deployed/service/required-units.ts'
import type { ReachedHost } from '#observe/state.ts'
import type { ProviderOptions } from '#session/stages/cluster-change.ts'
import { clusterProblems } from '#session/stages/cluster-problems.ts'
import { singleChange, presentFiles, someMembers, wholeInventory } from '#session/stages/scope.ts'
import { cluster, host } from '../observe/samples.ts'

// oxfmt-ignore
test.each<[string[], string[]]>([
  [['Requires=a.service  b.target', 'Requisite=c.socket', 'BindsTo=a.service'], ['a.service', 'b.target', 'c.socket']],
  [['Requires=wg-quick@wg0.service', 'Requires=srv-a\\x2db.mount'], ['wg-quick@wg0.service', 'srv-a\\x2db.mount']],
  [['Requires=a.service', 'Requires='], ['a.service']],
  [['Wants=a.service', 'After=a.service', 'PartOf=a.service', 'RequiresMountsFor=/a.mount', 'Requires='], []],
  [['Requires=vpn@%H.service %p-vpn.service vpn@.service vpn *.service'], []],
  [['BindsTo=dev-sdb.device', 'Requires=own.slice'], []],
  [['Requires=etcd.service etcd-backup.timer etcd-backup-journal.timer'], ['etcd-backup-journal.timer']],
])('%j requires of the hosts: %j', (dropIn, expected) => {
  expect(requiredUnits(cluster({ service: { dropIn }, backup: { every: '6h' } }))).toEqual(expected)
})

const of = cluster({ service: { dropIn: ['Requires=vpn.service srv-etcd\\x2ddata.mount'] } })
const withoutVpn: Partial<ReachedHost> = { unloadedUnits: new Map([['vpn.service', 'not-found']]) }

/** node1 and node2 have these facts. */
function judged(change: Partial<ProviderOptions>, facts = withoutVpn): string[] {
  const hosts = new Map(of.nodes.map(({ name }) => [name, host(of, name, name === 'node3' ? {} : facts)]))
  return clusterProblems(
    change as ProviderOptions,
    { cluster: of, store: undefined, isFormed: true, left: [] },
    { hosts },
  )
    .filter(({ error }) => error.code === 'required-unit-missing')
    .map(({ error, warning }) => `${error.host} ${warning === true ? 'warns' : 'refuses'}`)
}

const leaves = { name: 'node3' } as NonNullable<ProviderOptions['leaves']>

test.each<[string, Partial<ProviderOptions>, string[]]>([
  ['up', { scope: wholeInventory }, ['node1 refuses', 'node2 refuses']],
  ['up --on', { scope: someMembers, on: new Set(['node3']) }, []],
  ['upgrade', { scope: singleChange }, ['node1 refuses', 'node2 refuses']],
  ['a renewal', { scope: singleChange, mayLackUnits: true }, ['node1 warns', 'node2 warns']],
  ['start', { scope: presentFiles }, ['node1 warns', 'node2 warns']],
  ['member replace', { scope: singleChange, joins: 'node2' }, ['node1 warns', 'node2 refuses']],
  ['member remove', { scope: singleChange, leaves }, ['node1 warns', 'node2 warns']],
])('a missing unit and %s', (_, change, expected) => {
  expect(judged(change)).toEqual(expected)
})

test('a mount exists if /etc/fstab has it', () => {
  const unloadedUnits = new Map([['srv-etcd\\x2ddata.mount', 'not-found' as const]])
  expect(judged({ scope: wholeInventory }, { unloadedUnits })).toHaveLength(2)
  expect(judged({ scope: wholeInventory }, { unloadedUnits, fstab: ['/srv/etcd-data'] })).toEqual([])
})
