import { suggest } from '#base/suggest.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster } from '#inventory/model.ts'
import { nodeEntry } from '#inventory/source/node-entry.ts'
import { isHealthy, matchedMembers, memberList, voterName } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'

export type UnlistedMember = MemberEntry

/** Members of etcd's list that the inventory does not have; none if no member answers with the list. */
export function unlistedMembers(cluster: Cluster, observed: ObservedState): UnlistedMember[] {
  return (matchedMembers(cluster, observed) ?? []).filter(({ kind }) => kind === 'unknown').map(({ member }) => member)
}

/** What happens to these members after `down` has removed all others. */
export function fateAfterDownText(observed: ObservedState, members: readonly UnlistedMember[]): string {
  const voters = memberList(observed)?.filter(({ isLearner }) => !isLearner).length ?? 0
  const staying = members.filter(({ isLearner }) => !isLearner).length
  return staying < quorumOf(voters)
    ? 'would keep running without quorum'
    : 'would keep running, as a cluster that lists the others as dead members'
}

/** `node4 (10.0.0.4:2380)` */
export function memberText({ id, name, peerUrls }: MemberEntry): string {
  const addresses = peerUrls.map((url) => new URL(url).host).join(', ')
  return `${name || id} (${addresses})`
}

/**
 * How to correct the inventory if only etcd has a member. A member with the name of a node cannot be added to `nodes`,
 * because one of the two has replaced the other.
 */
export function unlistedAdvice(cluster: Cluster, observed: ObservedState, member: MemberEntry): string[] {
  // How commands address this member: by its name, or by its ID if the name is missing or ambiguous.
  const called = voterName(cluster, observed, member)
  const { name } = member
  if (name === '' || called === name) return [addToNodes(cluster, member)]
  const text = memberText(member)
  const removal = `if ${text} is dead: ${suggest`member remove ${called}`}`
  const isDown = cluster.nodes.some((node) => node.name === name) && !isHealthy(reached(observed, name))
  return isDown
    ? [
        `if ${text} has replaced the ${name} of the inventory: correct the address of ${name} in ${cluster.file}`,
        removal,
      ]
    : [removal]
}

function addToNodes({ file }: Pick<Cluster, 'file'>, { id, name, peerUrls, clientUrls }: MemberEntry): string {
  const peer = socketAddressIn(peerUrls[0] ?? '')
  const client = socketAddressIn(clientUrls[0] ?? '') ?? (peer && { address: peer.address, port: 2379 })
  if (peer === undefined || client === undefined) return `add ${name || id} to nodes in ${file}`
  return `add it to nodes in ${file}: ${nodeEntry(name || id, { peer, client })}`
}
