import { join } from 'node:path'

import { ClusterPki } from '#desired/cluster-pki.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import type { Session } from '../session.ts'
import { confirmOlderFiles } from '../stages/ask-before-older-files.ts'
import { inputsOf, readSecrets } from '../stages/step-inputs.ts'
import { knownOperation } from './registry.ts'

/**
 * What an operation, a command with several stages, needs from the controller (the machine that runs etcd-deploy), in
 * any of its stages or after them.
 */
export interface Needs {
  /**
   * The cluster after the last stage. The controller must be able to issue the certificates of its members, and must
   * have the binaries that the stages push.
   */
  leadsTo?: Cluster | undefined
  /** The operation writes to `pki/` even if no certificate is due. */
  pki?: boolean
  /** The operation issues certificates for clients, and writes them to `pki/CLUSTER/clients`. */
  clientFiles?: boolean
  /** The operation installs the secrets of features. Repairs omit this, so an unreadable secret is only a warning. */
  secrets?: boolean
}

/**
 * Refuses an operation if a later part of it would fail on the controller, for example on a read-only `pki/`. Runs
 * before the snapshot, the record and the edit of the inventory.
 */
export async function checkController(
  session: Session,
  record: OperationRecord,
  observed: ObservedState,
  { leadsTo, pki = false, clientFiles = false, secrets = false }: Needs = {},
): Promise<void> {
  const { cluster } = session
  session.state.record.refuseUnwritable('its operation record')
  if (secrets) await readSecrets(session)
  if (leadsTo === undefined && !pki && !clientFiles) return
  const store = await session.state.openPkiToSign()
  // Without pki/, there is nothing to check: the run either refuses that, or creates pki/ before its first change.
  if (store !== undefined) {
    const willIssue = leadsTo !== undefined && (await prepareDueCertificates(session, store, leadsTo, observed))
    if (willIssue || pki || clientFiles) refuseUnwritablePki(store.folder, 'certificates or facts about the cluster')
    // Check now that the CA's key can be used.
    if (willIssue || (clientFiles && lacksClientLeaf(store))) await store.proveKey()
    if (clientFiles)
      // The empty name stands for the directory `clients` itself.
      for (const name of ['', ...usableClients(store), ...Object.keys(cluster.tls.clients)])
        refuseUnwritablePki(join(store.folder, 'clients', name), 'the files for clients')
  }
  if (leadsTo === undefined) return
  const stages = (await knownOperation(record))?.stages ?? []
  const members = hostsOf(leadsTo, observed)
  if (inputsOf(stages).binaries) {
    const architectures = new Set(reachedHosts(members).flatMap(([, hostState]) => hostState.architecture ?? []))
    await fetchBinaries({ ...session, cluster: leadsTo, architectures, download: true })
  }
  // If a newer etcd-deploy has written files on the hosts, ask now whether they may be replaced.
  await confirmOlderFiles(stages, session, members)
}

/**
 * Returns true if certificates or the revocation list are due, and then requests the certificates of an external signer
 * in advance. Throws if the CA or the clocks allow no valid certificate. If a member is unhealthy, client certificates
 * are left out, so that they cannot delay a repair.
 */
async function prepareDueCertificates(
  { state, emit }: Session,
  store: PkiStore,
  all: Cluster,
  observed: ObservedState,
): Promise<boolean> {
  const cluster = areAllHealthy(all, observed) ? all : { ...all, tls: { ...all.tls, clients: {} } }
  const pki = new ClusterPki({ cluster, state, emit })
  const hosts = hostsOf(cluster, observed)
  const isDue = pki.issuable(store, hosts).length > 0 || pki.listIsDue(store)
  if (isDue) await pki.signAhead(store, hosts)
  return isDue
}

function lacksClientLeaf(store: PkiStore): boolean {
  return usableClients(store).some((name) => store.leaf(name, 'client') === undefined)
}
