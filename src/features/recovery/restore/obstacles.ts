import { DeployError } from '#base/errors.ts'
import { featureFiles } from '#deployed/feature-files.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { observe } from '#engine/observe.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { readHost } from '#observe/parse/host.ts'
import { hostProbe, peersProbe } from '#observe/probe/host.ts'
import { reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { expiredCaProblems, validityProblems } from '#preflight/certificates/validity.ts'
import { checkSnapshotFits, type SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { clusterProblems } from '#session/stages/cluster-problems.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import { withReadableSecrets } from '#session/stages/step-inputs.ts'
import { withRenamedData } from '#steps/renamed-data.ts'
import { binariesForRestore } from './binaries.ts'
import { checkSpace } from './space.ts'

/**
 * Finds everything that would keep the hosts from bootstrapping a new cluster with this snapshot. It changes no host,
 * so it can run while they still have the old cluster. If the `purpose` is only to test the snapshot, problems of the
 * hosts are warnings, and no passphrase is asked for.
 */
export async function checkRestore(
  session: Session,
  snapshot: SnapshotFacts,
  purpose: 'restore' | 'test' = 'restore',
): Promise<Problem[]> {
  const { cluster, emit, signal } = session
  const observed = await observeWithPeers(session)
  // `isRecovery` plans only the certificates that the members need, because an external CA may itself depend on this
  // cluster, and be unable to sign others now.
  const pki = new ClusterPki({ cluster, state: session.state, emit, replacesRevoked: true, isRecovery: true })
  const store = await pki.open()
  // These checks do not verify the file, so they get placeholders for its checksum.
  const restores = { ...snapshot, sha256: '', isProven: true }
  // Check as if no cluster existed yet. `left` has the hosts of removed members.
  const facts = { cluster, store, isFormed: false, left: store?.records.left ?? [] }
  const obstacles = [
    ...clusterProblems(
      { cluster, emit, signal, scope: wholeInventory, restores },
      facts,
      predictAfterShutdown(cluster, observed),
    ),
    ...(await checkSpace(session, observed, snapshot.sizeBytes)),
    ...(await problemsThrownBy(() => binariesForRestore(session, observed))),
    ...expiredCaProblems(cluster, store, new Date()),
    ...validityProblems(cluster, observed, store),
    ...(await problemsThrownBy(async () => {
      // If the new cluster needs certificates, make sure now that they can be signed.
      const isSigning = (await pki.toBeMade(store, observed)).length > 0 || lacksCertificates(cluster, store)
      if (isSigning && purpose === 'restore') await session.state.provePassphrase(store)
      if (isSigning && purpose === 'restore' && store !== undefined) await pki.signAhead(store, observed)
    })),
    ...(await problemsThrownBy(async () => refuseUnwritablePki(store?.folder ?? cluster.pki.dir, 'the new cluster'))),
  ]
  // Warn of secrets that cannot be read now, while the user can still answer no and set them.
  await withReadableSecrets(session, featureFiles(), { areOptional: true })
  return [...checkSnapshotFits(cluster, snapshot), ...(purpose === 'test' ? asWarnings(obstacles) : obstacles)]
}

/**
 * The hosts after the old cluster's shutdown: without its bootstrap marker and operation record, and with renamed data.
 */
function predictAfterShutdown(cluster: Cluster, observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce((state, [host, hostState]) => {
    const hostCluster = clusterOn(cluster, host)
    return withHost(state, host, () => ({
      formed: undefined,
      operation: undefined,
      ...withRenamedData(hostCluster, hostState),
    }))
  }, observed)
}

async function observeWithPeers({ cluster, connections, emit, signal }: Session): Promise<ObservedState> {
  const probes = (host: string) =>
    cluster.nodes
      .filter(({ name }) => name === host)
      .flatMap((node) => [hostProbe(cluster, node), peersProbe(cluster, node)])
  const context = { connections, emit, signal, concurrency: cluster.concurrency, timeoutMs: commandTimeout(cluster) }
  const readings = await observe({ ...context, probes }, [...connections.keys()])
  return { hosts: new Map([...readings].map(([name, reading]) => [name, readHost(cluster, reading)])) }
}

/** Whether a member has no certificate. `toBeMade` does not list such a certificate if the CA has no key to sign it. */
function lacksCertificates(cluster: Cluster, store: PkiStore | undefined): boolean {
  if (cluster.tls.mode === 'off') return false
  return cluster.nodes.some(({ name }) => store?.leaf(memberLeafName(cluster, name), 'peer') === undefined)
}

async function problemsThrownBy(work: () => Promise<unknown>): Promise<Problem[]> {
  try {
    await work()
    return []
  } catch (error) {
    if (error instanceof DeployError) return [{ error }]
    throw error
  }
}
