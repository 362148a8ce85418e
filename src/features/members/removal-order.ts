import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { mayRemove, type Voter } from '#etcd/quorum.ts'

/**
 * Orders the removal of several members: those without a working vote first, as each such removal can only lower the
 * quorum, and the leader last.
 */
export function removalOrder(names: readonly string[], voters: readonly Voter[]): string[] {
  const rankOf = (name: string): number => {
    const voter = voters.find((each) => each.name === name)
    return voter?.health === 'healthy' ? 1 + Number(voter.leads === true) : 0
  }
  return names.toSorted((a, b) => rankOf(a) - rankOf(b))
}

/** Refuses before the first removal if a later one would be refused for the quorum. */
export function checkRemovals(ordered: readonly string[], voters: readonly Voter[]): Problem[] {
  for (const [index, name] of ordered.entries()) {
    const left = voters.filter((voter) => !ordered.slice(0, index).includes(voter.name))
    const verdict = mayRemove(name, left)
    if (verdict.kind !== 'refused' || left.every((voter) => voter.name !== name)) continue
    const isLast = left.length === 1
    return refusalOn(name, {
      code: 'quorum-at-risk',
      message: `${ordered.join(', ')} cannot be removed: ${isLast ? 'no voter would be left' : 'the other members would have no quorum'}`,
      tried: 'count the voters after each removal',
      answered: `at the removal of ${name}, ${verdict.arithmetic}`,
      next: isLast
        ? `to end the cluster: ${suggest`down`}`
        : `repair the other members first: ${suggest`status`} lists them`,
    })
  }
  return []
}
