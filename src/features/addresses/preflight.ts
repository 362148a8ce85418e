import { refuseForbiddingCa } from '#desired/ca-limits.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { refuseClockBefore, refuseWrongClock } from '#desired/issue-times.ts'
import { addressesOf, type Move } from '#inventory/move.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { refuseEarly, refuseMismatch } from '#session/stages/preflight-run.ts'
import { operationName } from './operation-name.ts'
import { clusterWithMoves, changingAddresses } from './stages.ts'

/**
 * Runs the general checks of hosts and members for `change-ip`, before the inventory is edited, and throws if one
 * fails. Reads the hosts again, unless `observed` is given.
 */
export async function runEarlyChecks(
  session: Session,
  moves: readonly Move[],
  { unfinished }: BeforeRun,
  observed?: ObservedState,
): Promise<void> {
  const { cluster } = session
  // The checks refuse a cluster with an unfinished operation, except for those that are named here.
  const operation = [operationName, ...recordNames(unfinished)]
  // Without moves, nothing will change, so run the same checks without taking the locks.
  if (moves.length === 0) return refuseMismatch(session, observed, { operation })
  await refuseEarly(session, observed, { ...changingAddresses(moves), operation })
  if (cluster.tls.mode === 'off' || !moves.some(needsCertificate)) return
  // New certificates are needed, so find out now if the passphrase of the CA is wrong.
  await session.state.provePassphrase(await session.state.openPkiToSign())
}

/** Refuses new addresses for which no valid certificate could be issued, before the inventory is edited. */
export async function refuseUnissuable(
  { cluster, state, emit }: Session,
  moves: readonly Move[],
  observed: ObservedState,
): Promise<void> {
  if (cluster.tls.mode === 'off' || !moves.some(needsCertificate)) return
  const store = await state.openPki()
  if (store === undefined) return
  refuseForbiddingCa(clusterWithMoves(cluster, moves), observed, (kind) => store.ca(store.generation, kind))
  refuseWrongClock(observed, cluster.tls.leafDays)
  for (const ca of store.cas()) refuseClockBefore(ca, observed, Date.now())
  // If an external CA signs the certificates, get them now, so that the run does not stop halfway. Those with both the
  // old and the new address suffice, as they are also valid in the last stage. `isRecovery` leaves out the certificates
  // of clients.
  await new ClusterPki({ cluster: clusterWithMoves(cluster, moves), state, emit, isRecovery: true }).signAhead(
    store,
    observed,
  )
}

/** Certificates contain addresses, but no ports. */
function needsCertificate({ from, to }: Move): boolean {
  return addressesOf(to).some((address) => !addressesOf(from).includes(address))
}
