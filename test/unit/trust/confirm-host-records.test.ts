import { expect, test } from 'vitest'

import { unconfirmedMoves } from '#features/addresses/claimed-moves.ts'
import { confirmRestoration } from '#features/recovery/restore/confirm-host-record.ts'
import { onlyEndpoints } from '#inventory/move.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { parseHostRecord } from '#observe/parse/host-record.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster, etcd, host } from '../observe/samples.ts'
import { sampleSession } from '../session/sample-session.ts'

const of = cluster()
const healthy = {
  hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, { clusterId: 'cc' }) })])),
}
const store = { records: { formed: { clusterId: 'cc', members: of.nodes }, ended: [], closed: [{ clusterId: 'bb' }] } }
const session = sampleSession({
  cluster: of,
  connections: new Map(),
  state: { openPki: async () => store as unknown as PkiStore, snapshotFolder: () => '/snapshots' },
})

test.each([
  { clusterId: 'dead', left: 3, why: 'it replaces the cluster dead, which pki/ does not know' },
  { clusterId: 'bb', left: 2, why: 'node3 is not gone, but serves' },
  { clusterId: undefined, left: 2, why: 'node3 is not gone, but serves' },
])('a claimed recovery does not end a healthy cluster, even if the user types it: $why', async (each) => {
  const [nodes, gone] = [of.nodes.slice(0, each.left), of.nodes.slice(each.left)]
  const members = initialCluster({ ...of, nodes })
  const args = {
    clusterId: each.clusterId,
    gone,
    survivors: ['node1'],
    members,
    source: { label: 'node1', revision: 1 },
  }
  const claim = parseHostRecord(of, JSON.stringify({ name: 'recover', args }))
  const typed = { source: 'node1', gone: gone.map(({ name }) => name) }
  expect(await confirmRestoration(session, claim, healthy, typed)).toEqual({ lacks: [each.why] })
})

test('a claimed change of addresses that moves no member is not confirmed', async () => {
  const staying = of.nodes.map((node) => ({ node: node.name, from: onlyEndpoints(node), to: onlyEndpoints(node) }))
  for (const moves of [[], staying])
    expect(await unconfirmedMoves(session, moves, { wishes: [], cancels: false })).toHaveProperty('lacks')
})
