import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { refuseUnlessAllowed } from '#engine/refuse.ts'
import type { NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { isHealthy } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkRestartBesideHeld } from '#preflight/holds.ts'
import { checkLinksAhead } from '#preflight/quorum/links-ahead.ts'
import { guard, plannedStop, type Stop } from '#preflight/quorum/restart.ts'
import { stopChecks, type StopCheck } from '#preflight/quorum/stop-checks.ts'
import { checkClusterSize } from '#preflight/quorum/votes.ts'
import type { AskPerson } from '#ui/ask.ts'
import type { ChangeOptions } from './options.ts'
import type { Session } from './session.ts'

/** The user answered no before anything was changed. */
export function notConfirmed(): DeployError {
  return refusedError({ code: 'not-confirmed', message: 'not confirmed; nothing was changed' })
}

/** Asks the user. On a no, or without a terminal, it throws `refusal`, which explains more than the question. */
export async function confirmedOr(
  ask: Pick<AskPerson, 'confirm'>,
  { question, flag }: { question: string; flag: string },
  refusal: DeployError,
): Promise<void> {
  const isConfirmed = await ask.confirm(question, flag).catch((error: unknown) => {
    if (error instanceof DeployError && error.exitCode === exitCode.refused) return false
    throw error
  })
  if (!isConfirmed) throw refusal
}

type Asking = Pick<Session, 'cluster' | 'ask' | 'connections' | 'signal'>

/** The members that a command will restart, and the reason that the user is shown. */
interface Restarts {
  names: readonly NodeName[]
  why: string
}

/**
 * Checks before a command's first change that each of these members, if healthy, can be stopped safely, and asks the
 * user if that needs downtime. The engine, which applies the changes, repeats the checks before each restart. Returns
 * the observed state, with the peer connections that were read for the checks.
 */
export function confirmQuorumImpact(
  session: Asking,
  options: ChangeOptions,
  restarts: Restarts,
  observed: ObservedState,
): Promise<ObservedState> {
  // With `--allow-downtime`, postpone the checks whose cause the run itself may remove. They still apply at the stop.
  const checks = stopChecks.filter(({ mayClearUp }) => mayClearUp !== true || options.allowDowntime !== true)
  return confirmStops(session, options, restarts, observed, checks)
}

/** Works like `confirmQuorumImpact`, but postpones no check. For a command that stops a member without the engine. */
export async function confirmStops(
  session: Asking,
  options: ChangeOptions,
  { names, why }: Restarts,
  before: ObservedState,
  checks: readonly StopCheck[] = stopChecks,
): Promise<ObservedState> {
  const { cluster, ask } = session
  const healthy = names.filter((name) => isHealthy(reached(before, name)))
  // The quorum check (`guard`) must know which members reach each other's peer ports, so read that first.
  const observed = healthy.length === 0 ? before : await withPeerPorts(session, before)
  const refusals = healthy.flatMap((name) => guard(cluster, restartOf(name, why), observed, checks) ?? [])
  // `allowedBy` is the flag that overrides a refusal. Prefer one without it, as the user's consent would not help.
  const refusal = refusals.find(({ allowedBy }) => allowedBy === undefined) ?? refusals[0]
  if (refusal === undefined || (refusal.allowedBy !== undefined && options.allowDowntime === true)) return observed
  await refuseUnlessAllowed(ask, refusal)
  // The user has agreed, so the later checks of this run must not ask again.
  options.allowDowntime = true
  return observed
}

/**
 * Calls `confirmQuorumImpact` before a restart of all members. If a member is not healthy, the run may repair it first,
 * so only holds and the network links between the members are checked now.
 */
export async function confirmRestarts(
  session: Asking,
  options: ChangeOptions,
  why: string,
  observed: ObservedState,
): Promise<void> {
  const [held] = checkRestartBesideHeld(session.cluster, observed)
  if (held !== undefined) throw held.error
  const names = session.cluster.nodes.map(({ name }) => name)
  if (areAllHealthy(session.cluster, observed)) await confirmQuorumImpact(session, options, { names, why }, observed)
  else await refuseLinksAhead(session, { names, why }, observed)
}

/**
 * Asks now if a restart needs downtime even with all members healthy. For a resumed run, which may start a stopped
 * member before it restarts the others.
 */
export async function confirmUnavoidableDowntime(
  { cluster, ask }: Asking,
  options: ChangeOptions,
  { names: [name], why }: Restarts,
  observed: ObservedState,
): Promise<void> {
  if (name === undefined || options.allowDowntime === true) return
  const refusal = checkClusterSize(cluster, plannedStop(restartOf(name, why)), observed)
  if (refusal === undefined) return
  await refuseUnlessAllowed(ask, { ...refusal, allowedBy: '--allow-downtime' })
  options.allowDowntime = true
}

/** Refuses now if broken links between members would forbid a later restart. Works while some members are down. */
export async function refuseLinksAhead(
  session: Asking,
  { names, why }: Restarts,
  observed: ObservedState,
): Promise<void> {
  if (names.length === 0) return
  const stops = names.map((name) => restartOf(name, why))
  const [problem] = checkLinksAhead(session.cluster, await withPeerPorts(session, observed), () => stops)
  if (problem !== undefined) throw problem.error
}

function restartOf(name: NodeName, why: string): Stop {
  return { host: name, what: 'restart the member', why, takesDown: name }
}
