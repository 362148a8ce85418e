import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster } from '#inventory/model.ts'
import { unstartedVoters, type KnownMember } from '#observe/data/known-members.ts'
import { memberList } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { statesIn } from '../unfinished.ts'

/**
 * Warns about voters that were added with `etcdctl member add` but never started, in a cluster without quorum. Removing
 * them needs a quorum.
 */
export function unstartedProblems(
  cluster: Cluster,
  observed: ObservedState,
  members: readonly KnownMember[] = [],
): Problem[] {
  const unstarted = unstartedVoters(members)
  const stateOf = statesIn(cluster, observed)
  const voters = members.filter(({ isLearner }) => !isLearner)
  const ableToVote = voters.filter(
    ({ node, hasNeverStarted }) =>
      !hasNeverStarted && (node === undefined || !['lost', 'without data'].includes(stateOf(node).kind)),
  )
  // `recover` asks whether a member is dead if a running etcd lists it at an address that no node has. The advised
  // command answers that in advance, by naming these members in `--gone`.
  const isElsewhere = ({ peerUrls: [url = ''] }: KnownMember): boolean =>
    cluster.nodes.every(({ peer }) => peer.address !== socketAddressIn(url)?.address)
  const toDeclareGone = memberList(observed) === undefined ? [] : unstarted.filter(isElsewhere)
  const recover =
    toDeclareGone.length === 0
      ? `form the cluster again without it, with the data that it has: ${suggest`recover`}`
      : `if it cannot start there, form the cluster again without it, with the data that it has: ${suggest`recover --gone ${toDeclareGone.map(({ id }) => id).join(',')}`}`
  return unstarted.map(({ id, node = id, peerUrls }) =>
    warningOn(node, {
      code: 'voter-never-started',
      message: `etcd counts a voter at ${peerUrls.join(', ')} that was added, but has never started`,
      next:
        ableToVote.length < quorumOf(voters.length)
          ? recover
          : 'bring the other members back; it can be removed once they have a quorum',
    }),
  )
}
