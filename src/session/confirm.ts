import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { refuseUnlessAllowed } from '#engine/refuse.ts'
import type { NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { isHealthy } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkLinksAhead } from '#preflight/quorum/links-ahead.ts'
import { guard, guardLinks, guardSize, guardWhileCorrupt } from '#preflight/quorum/restart.ts'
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

/** Runs the quorum check before the first change. The engine repeats it before each restart. Returns the state with the links. */
export async function confirmQuorumImpact(
  session: Asking,
  options: ChangeOptions,
  { names, why }: { names: readonly NodeName[]; why: string },
  before: ObservedState,
): Promise<ObservedState> {
  const { cluster, ask } = session
  const healthy = names.filter((name) => isHealthy(reached(before, name)))
  const observed = healthy.length === 0 ? before : await withPeerPorts(session, before)
  for (const name of healthy) {
    const restart = { host: name, what: 'restart the member', why, takesDown: name }
    // With that consent, members that are down are left to the engine, as the run may repair them first.
    const refusal =
      options.allowDowntime === true
        ? (guardWhileCorrupt(restart, observed) ?? guardLinks(cluster, restart, observed))
        : guard(cluster, restart, observed)
    if (refusal === undefined) continue
    await refuseUnlessAllowed(ask, refusal)
    options.allowDowntime = true
  }
  return observed
}

/**
 * Calls `confirmQuorumImpact` before a restart of all members. If a member is not healthy, the run may repair it first,
 * so only the links are checked now.
 */
export async function confirmRestarts(
  session: Asking,
  options: ChangeOptions,
  why: string,
  observed: ObservedState,
): Promise<void> {
  const names = session.cluster.nodes.map(({ name }) => name)
  if (areAllHealthy(session.cluster, observed)) await confirmQuorumImpact(session, options, { names, why }, observed)
  else await refuseLinksAhead(session, { names, why }, observed)
}

/** For a resumed run, which may start a member before it restarts these: asks now if that needs downtime in any case. */
export async function confirmUnavoidableDowntime(
  { cluster, ask }: Asking,
  options: ChangeOptions,
  { names: [name], why }: { names: readonly NodeName[]; why: string },
  observed: ObservedState,
): Promise<void> {
  if (name === undefined || options.allowDowntime === true) return
  const refusal = guardSize(cluster, { host: name, what: 'restart the member', why, takesDown: name }, observed)
  if (refusal === undefined) return
  await refuseUnlessAllowed(ask, refusal)
  options.allowDowntime = true
}

/** While members are down, refuses the later restarts that broken links would forbid. */
export async function refuseLinksAhead(
  session: Asking,
  { names, why }: { names: readonly NodeName[]; why: string },
  observed: ObservedState,
): Promise<void> {
  if (names.length === 0) return
  const stops = names.map((host) => ({ host, what: 'restart the member', why, takesDown: host }))
  const [ahead] = checkLinksAhead(session.cluster, await withPeerPorts(session, observed), () => stops)
  if (ahead !== undefined) throw ahead.error
}
