import { suggest } from '#base/suggest.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { holdsIn, holdText } from '#observe/holds.ts'
import { voters } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'

/** Refuses for `work` in which held members must take part, so that they cannot make up for it later. */
export function checkNoneHeld(cluster: Cluster, observed: ObservedState, work: string): Problem[] {
  const holds = [...holdsIn(cluster, observed)]
  if (holds.length === 0) return []
  return refusal({
    code: 'member-held',
    message: `${work} needs held members: ${holds.map(([name, hold]) => `${name} is ${holdText(hold)}`).join('; ')}`,
    next: `once that work is done, end the hold: ${suggest`start --on ${holds.map(([name]) => name).join(',')}`}`,
  })
}

/** Refuses if no other member can restart while these are held. A run may start a stopped member first, but no held one. */
export function checkRestartBesideHeld(cluster: Cluster, observed: ObservedState): Problem[] {
  const { length: voterCount } = voters(cluster, observed)
  const canSpareOne = voterCount - holdsIn(cluster, observed).size > quorumOf(voterCount)
  return canSpareOne ? [] : checkNoneHeld(cluster, observed, 'a restart of the other members')
}
