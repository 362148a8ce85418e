import type { Change } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PlannedStop } from './planned-stop.ts'
import { refusalsOfStop, stopChecks, type StopCheck } from './stop-checks.ts'

/** The part of a change that the checks need. */
export type Stop = Pick<Change<ObservedState>, 'host' | 'what' | 'why' | 'takesDown' | 'repairs'> &
  Partial<Pick<Change<ObservedState>, 'script'>>

/** The quorum check: returns the most serious reason in `stopChecks` against a change that stops one member. */
export function guard(
  cluster: Cluster,
  stop: Stop,
  observed: ObservedState,
  checks: readonly StopCheck[] = stopChecks,
): Problem | undefined {
  return refusalsOfStop(cluster, plannedStop(stop), observed, checks)[0]
}

export function plannedStop({ host, what, why, takesDown = '', repairs = [], script }: Stop): PlannedStop {
  const installed = script?.files?.map(({ path }) => path) ?? []
  return { kind: 'one member', member: takesDown, host, tried: `${what} (${why})`, repairs: [...repairs, ...installed] }
}
