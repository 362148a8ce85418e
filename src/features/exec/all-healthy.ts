import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { hiddenHold } from '#observe/holds.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { isInItsTurn, phaseOf } from './marks.ts'

/**
 * Refuses if a member is unhealthy, unless it is stopped for its own turn. This is stricter than the quorum check,
 * because a host may not survive its maintenance.
 */
export function checkAllHealthy({ nodes }: Cluster, observed: ObservedState): Problem[] {
  const unhealthy = nodes
    .map(({ name }) => name)
    .filter((name) => hiddenHold(observed, name) === undefined)
    .filter((name) => !isHealthy(reached(observed, name)) || phaseOf(observed, name) === 'shutting-down')
  const missing = unhealthy.filter((name) => !isInItsTurn(observed, name))
  // With two members, stopping one for its maintenance makes the other unhealthy too, which is expected.
  if (missing.length === 0 || (nodes.length === 2 && missing.length < unhealthy.length)) return []
  return refusalOn(missing.join(', '), {
    message: 'the member is not healthy, and exec --rolling takes a host only while all others are',
    tried: 'read through each member',
    answered: `${nodes.length - unhealthy.length} of ${nodes.length} members are healthy`,
    next: [
      `find the cause: ${suggest`status`}`,
      `start stopped members: ${suggest`start`}`,
      'then run the same command again',
    ],
  })
}
