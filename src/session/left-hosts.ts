import { isSameMember, membersToRecord } from '#desired/recorded-members.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Records the hosts of members that etcd no longer lists, as after `etcdctl member remove`. Call it before `pki/` drops
 * these members. A host whose node has joined again needs no cleanup any more.
 */
export async function recordRemovedHosts(
  { records }: PkiStore,
  cluster: Cluster,
  observed: ObservedState,
): Promise<void> {
  // `formed` is the record of the present cluster, and `left` lists the removed members whose hosts need a cleanup.
  const before = records.formed?.members ?? []
  const members = membersToRecord(cluster, observed, before)
  for (const node of before.filter((each) => !members.some((member) => isSameMember(member, each))))
    if (records.left.every((pending) => pending.node.peer.address !== node.peer.address))
      await records.rememberLeft({ node, memberId: '', since: new Date().toISOString() })
  for (const { address } of records.left.map(({ node }) => node.peer))
    if ([cluster.nodes, members].every((nodes) => nodes.some(({ peer }) => peer.address === address)))
      await records.forgetLeft(address)
}
