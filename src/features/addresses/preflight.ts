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
import { moving, changingAddresses } from './stages.ts'

/** Refuses invalid moves before the inventory is edited. Observes the hosts again, unless `observed` is given. */
export async function refuseEarlyFor(
  session: Session,
  moves: readonly Move[],
  { unfinished }: BeforeRun,
  observed?: ObservedState,
): Promise<void> {
  const { cluster } = session
  const operation = [operationName, ...recordNames(unfinished)]
  if (moves.length === 0) return refuseMismatch(session, observed, { operation })
  await refuseEarly(session, observed, { ...changingAddresses(moves), operation })
  if (cluster.tls.mode === 'off' || !moves.some(needsCertificate)) return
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
  refuseForbiddingCa(moving(cluster, moves), observed, (kind) => store.ca(store.generation, kind))
  refuseWrongClock(observed, cluster.tls.leafDays)
  for (const ca of store.cas()) refuseClockBefore(ca, observed, Date.now())
  // Sign only the certificates with both the old and the new address. They are also valid in the last stage.
  await new ClusterPki({ cluster: moving(cluster, moves), state, emit, isRecovery: true }).signAhead(store, observed)
}

/** Certificates contain addresses, but no ports. */
function needsCertificate({ from, to }: Move): boolean {
  return addressesOf(to).some((address) => !addressesOf(from).includes(address))
}
