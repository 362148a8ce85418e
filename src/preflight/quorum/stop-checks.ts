import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkNoCorruption } from './corruption.ts'
import { checkNextStart } from './next-start.ts'
import type { PlannedStop, StopKind } from './planned-stop.ts'
import { checkRejoin } from './rejoin.ts'
import { checkDowntime, checkLinksOfOthers, checkOthersHealthy } from './votes.ts'

export interface StopCheck {
  /** Returns the reason why the member must not stop now, if there is one. */
  check: (cluster: Cluster, stop: PlannedStop, observed: ObservedState) => Problem | undefined
  /** Whether `--allow-downtime`, or a yes to the question that stands for it, lets the member stop anyway. */
  consentOverrides: boolean
  /** The kinds of stops that skip this check. */
  except?: readonly StopKind[]
  /**
   * The run itself may remove the cause before the stop, for example by starting another member. So with consent, the
   * run begins despite this check, which then applies only at the stop.
   */
  mayClearUp?: true
}

/**
 * All checks before a member is stopped. A check that is added here applies to every command, with these rules:
 *
 * - `stop` lets consent override every check, as an operator must be able to stop a member in any state.
 * - `member remove` and `member replace` check only a healthy member, so that no check blocks a repair. Naming the
 *   member is the consent.
 * - `auth enable --reset-root` lets consent override the checks with `mayClearUp`, as the repair of a member that is
 *   down may need the login that this command brings back.
 * - `down`, `recover` and the restores skip the list when they end the old cluster. They exist for the states that
 *   these checks refuse, and have their own confirmation.
 */
export const stopChecks: StopCheck[] = [
  // Replacing a member is the repair for this alarm.
  { check: checkNoCorruption, consentOverrides: false, except: ['removal'] },
  { check: checkNextStart, consentOverrides: false, except: ['removal'] },
  // A removed member does not join again. `stop` asks about this for all its members at once, before the other checks.
  {
    check: (cluster, { member }, observed) => checkRejoin(cluster, member, observed),
    consentOverrides: false,
    except: ['removal', 'whole cluster'],
  },
  // These three count votes. A removal also lowers the quorum, so members.ts counts for it.
  { check: checkLinksOfOthers, consentOverrides: false, except: ['removal', 'whole cluster'] },
  { check: checkOthersHealthy, consentOverrides: false, except: ['removal', 'whole cluster'], mayClearUp: true },
  { check: checkDowntime, consentOverrides: true, except: ['removal', 'whole cluster'] },
]

/**
 * Returns all reasons against a stop. Those that consent overrides have `allowedBy`. They come last, so that consent
 * to the first reason never hides one that it does not override.
 */
export function refusalsOfStop(
  cluster: Cluster,
  stop: PlannedStop,
  observed: ObservedState,
  checks: readonly StopCheck[] = stopChecks,
): Problem[] {
  return checks
    .filter(({ except = [] }) => !except.includes(stop.kind))
    .toSorted((a, b) => Number(a.consentOverrides) - Number(b.consentOverrides))
    .flatMap(({ check, consentOverrides }): Problem[] => {
      const error = check(cluster, stop, observed)?.error
      if (error === undefined) return []
      return [consentOverrides ? { error, allowedBy: '--allow-downtime' } : { error }]
    })
}

/** Returns the reasons against stopping these members, which are the whole cluster: at most one for each check. */
export function refusalsOfFullStop(cluster: Cluster, members: readonly NodeName[], observed: ObservedState): Problem[] {
  const stops = members.map((member): PlannedStop => ({
    kind: 'whole cluster',
    member,
    host: member,
    tried: 'stop the whole cluster',
  }))
  return stopChecks.flatMap((check) =>
    stops.flatMap((stop) => refusalsOfStop(cluster, stop, observed, [check])).slice(0, 1),
  )
}
