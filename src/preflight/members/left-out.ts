import type { OperationRecord } from '#engine/operation.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { isLeaderless, isOnOwnHost, memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { hasSamePeerAddress } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { lostHosts, recoverAdvice } from '../quorum/lost.ts'
import { isRestore, operationNode } from '../typed-operation.ts'

/**
 * Without quorum, etcd does not return its member list. Then `pki/` shows whether the inventory lacks a member: the
 * others wait for it, and no edit of the inventory changes that.
 */
export function leftOutMembers(
  cluster: Cluster,
  store: PkiStore | undefined,
  observed: ObservedState,
  unfinished?: OperationRecord,
): Problem[] {
  const waits = reachedHosts(observed).some(([, hostState]) => isLeaderless(hostState))
  if (!waits || memberList(observed) !== undefined) return []
  const members = store?.records.formed?.members ?? []
  const missing = members.filter(
    (member) =>
      !cluster.nodes.some((node) => hasSamePeerAddress(node, member)) && !isOnOwnHost(cluster, member.name, observed),
  )
  const names = missing.map(({ name }) => name)
  // An unfinished removal or restore has deleted its nodes itself, and has its own advice.
  const leaving = unfinished?.name === 'member remove' ? operationNode(unfinished) : undefined
  if (isRestore(unfinished) || names.every((name) => name === leaving)) return []
  return [
    warningOn(names.join(', '), {
      code: 'member-not-in-inventory',
      message: `the inventory lacks this member (${missing.map(({ peer }) => peer.address).join(', ')}), but the others have no quorum and wait for it`,
      tried: 'compare the inventory with the members in pki/',
      next: [
        'add it to the inventory again, and start it',
        recoverAdvice([...new Set([...lostHosts(cluster, observed), ...names])]),
      ],
    }),
  ]
}
