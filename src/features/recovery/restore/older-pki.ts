import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { proofsOnHosts } from '#desired/replacement-proofs.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { formerConfigOf } from '#observe/foreign/ownership.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { PkiStore } from '#pki/store.ts'
import { lackedRevocations } from '#preflight/certificates/crl-match.ts'
import { laterCluster, trustsOurCa } from '#preflight/certificates/later-cluster.ts'
import { checkPkiCurrent } from '#preflight/certificates/pki-current.ts'
import { checkPkiMatch, hasFinishedRotation } from '#preflight/certificates/pki-match.ts'
import type { Situation } from './situation.ts'

/**
 * Checks that `pki/` fits the hosts. Its newest copy may be lost with the controller, so a mismatch is only a warning
 * if this older copy has a CA that the hosts trust.
 */
export function checkSameCa(cluster: Cluster, observed: ObservedState, store: PkiStore | undefined): Problem[] {
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const problems = checkPkiMatch(cluster, { hosts: new Map([[host, hostState]]) }, store)
    if (store !== undefined && trustsOurCa(cluster, hostState, store))
      return problems.map(({ error: { message } }) =>
        warningOn(host, {
          message: `${message}; the new cluster gets the certificates of this copy`,
          next: `use a newer copy if you have one; otherwise replace the certificates afterwards: ${suggest`rotate-certs`}`,
        }),
      )
    return problems
  })
}

/** The hosts whose unit and certificates can stay for the new cluster. All others lose them with the old one. */
export async function hostsWithFittingFiles(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore,
): Promise<NodeName[]> {
  const fitting = reachedHosts(observed).map(async ([host, hostState]) => {
    const hasNeedlessKeys = cluster.tls.mode === 'off' && hostState.files.has(layoutOf(cluster).tlsDir)
    // `formed` is the host's marker of a bootstrapped cluster.
    if (hostState.formed === undefined || hasNeedlessKeys || formerConfigOf(cluster, hostState) !== undefined) return []
    return (await checkPkiCurrent(cluster, { hosts: new Map([[host, hostState]]) }, store)).length === 0 ? [host] : []
  })
  return (await Promise.all(fitting)).flat()
}

/** Returns the cluster ID in `pki/`, unless the hosts have a later cluster that this copy of `pki/` does not know. */
export function presentClusterId(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
): string | undefined {
  return (laterCluster(cluster, observed, store) ?? store?.records.formed)?.clusterId
}

/**
 * Copies from the hosts to `pki/` what it lacks, before their files are removed. Otherwise revoked clients and a
 * retired CA would be admitted again.
 */
export async function updateOlderPki({ session, observed }: Situation): Promise<void> {
  const { cluster } = session
  const store = await session.state.openPkiToSign()
  if (store === undefined) return
  const { next } = store
  const trusted = reachedHosts(observed).map(([, hostState]) =>
    certificatesInHostFile(hostState, layoutOf(cluster).peerCa),
  )
  const withCas = trusted.filter((cas) => cas.length > 0)
  // If all hosts have finished a CA rotation that this copy still has open, finish it here too.
  if (next !== undefined && withCas.length > 0 && withCas.every((cas) => hasFinishedRotation(store, cas))) {
    await store.issueFrom(next)
    await store.trustOnly([next])
  }
  const revocations = await lackedRevocations(cluster, observed, store)
  if (revocations.length > 0) await store.revoke(revocations, crlTimes(cluster, new Date()))
  await store.records.rememberReplacementProofs(proofsOnHosts(cluster, observed))
  // If the hosts have a later cluster than this copy records, as after a restore, record that one instead.
  const later = laterCluster(cluster, observed, store)
  if (later === undefined) return
  await store.records.close(new Date(later.formedAt), [])
  await store.records.rememberFormed({ ...later, formedAt: new Date(later.formedAt) })
}
