import { suggest } from '#base/suggest.ts'
import { hiddenHold, holdText } from '#observe/holds.ts'
import { isHealthy } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import type { StatusWarning } from '#session/status-section.ts'
import type { HealthVerdict } from './health.ts'
import type { StatusReading } from './reading.ts'

/** Replaces the verdict on a held member, whose host `status` does not judge. */
export function verdictWithHold(
  { cluster, observed, operation }: StatusReading,
  name: string,
  verdict: HealthVerdict,
): HealthVerdict {
  const held = hiddenHold(observed, name)
  if (held === undefined || verdict.health === 'absent') return verdict
  const { hold, hostState } = held
  const start = startAdvice(cluster, observed, operation)
  const isNeeded = start.names.includes(name)
  const release = isNeeded
    ? `the quorum needs it; to end the hold: ${start.line}`
    : `when that is done, end the hold: ${suggest`start --on ${name}`}`
  // An interrupted `stop` has held it, but not stopped it.
  if (hostState?.kind === 'reached' && hostState.process !== undefined) {
    const next = isNeeded ? [release] : [`stop it: ${suggest`stop --on ${name}`}`, release]
    return { health: 'held', trouble: `${holdText(hold)}; but it still runs`, next }
  }
  const remark = hostState?.kind === 'reached' ? '' : '; its host does not answer'
  return { health: 'held', trouble: `${holdText(hold)}${remark}`, next: [release] }
}

/** Whether a held member still votes, which it does if its `stop` was interrupted. */
export function votesDespiteHold(observed: ObservedState, name: string): boolean {
  const hostState = hiddenHold(observed, name)?.hostState
  return hostState?.kind === 'reached' && isHealthy(hostState)
}

/** Whether the warning is only about held members, whose own lines say all that is known. */
export function isAboutHeld(observed: ObservedState, { host }: StatusWarning): boolean {
  return host?.split(', ').every((name) => hiddenHold(observed, name) !== undefined) === true
}
