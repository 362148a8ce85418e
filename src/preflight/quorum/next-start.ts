import { refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { isWithin } from '#inventory/paths/host-path.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { checkLostFiles } from '../data/lost-files.ts'
import { startObstacles, type StartObstacle } from '../start-obstacles.ts'
import type { PlannedStop } from './planned-stop.ts'

/** Refuses to stop a healthy member whose next start would fail, or would get other data than its process has. */
export function checkNextStart(
  cluster: Cluster,
  { member, repairs = [] }: PlannedStop,
  observed: ObservedState,
): Problem | undefined {
  const hostState = reached(observed, member)
  // A predicted process lacks these facts.
  if (hostState?.process?.nextStart === undefined || !isHealthy(hostState)) return undefined
  const [lostData] = checkLostFiles(cluster, observed, new Set([member]))
  if (lostData !== undefined) return lostData
  const obstacles = startObstacles(clusterOn(cluster, member), member, hostState).filter(
    ({ path }) => !repairs.some((repaired) => isWithin(path, repaired)),
  )
  return obstacles.length === 0 ? undefined : refusalOn(member, describe('after a stop, the member', obstacles))[0]
}

/** Warns of the obstacles that need a person. `up` removes the others, so they appear as drift. */
export function nextStartWarnings(cluster: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const obstacles = startObstacles(clusterOn(cluster, name), name, hostState).filter(({ isDrift }) => !isDrift)
  return obstacles.length === 0 ? [] : [warningOn(name, describe('the member runs, but', obstacles))]
}

function describe(subject: string, obstacles: readonly StartObstacle[]) {
  const causes = obstacles.map(({ cause }) => cause)
  const more = causes.length > maxCauses ? `; and ${causes.length - maxCauses} more` : ''
  const verb = obstacles.every(({ isUncertain }) => isUncertain) ? 'might' : 'would'
  return {
    code: 'next-start-fails',
    message: `${subject} ${verb} not start again: ${causes.slice(0, maxCauses).join('; ')}${more}`,
    tried: 'compare the process with what its next start would get',
    next: [...new Set(obstacles.map(({ repair }) => repair))],
  }
}

const maxCauses = 3
