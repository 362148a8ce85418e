import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { NodeName } from '#inventory/model.ts'

/** Whether the member was added, but has never been a running voter. */
export function isHalfJoined({ isLearner, name }: MemberEntry): boolean {
  return isLearner || name === ''
}

/**
 * Refuses a member whose `member add` was interrupted and whose operation record is lost. Waiting for such a member
 * would never end, as a learner rejects reads.
 */
export function unfinishedJoin(name: NodeName, { isLearner }: MemberEntry): Problem[] {
  return refusalOn(name, {
    code: 'join-unfinished',
    message: isLearner
      ? `${name} was added, but not promoted: it is still a learner, without a vote`
      : `${name} was added to the cluster, but has never started`,
    tried: "read etcd's list of members",
    next: [suggest`member add ${name}`, `or remove it again: ${suggest`member remove ${name}`}`],
  })
}
