import { join } from 'node:path'

import { ClusterPki } from '#desired/cluster-pki.ts'
import { bringBinaries } from '#desired/fetch-binaries.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritable } from '#pki/writable.ts'
import type { Session } from '../session.ts'
import { confirmOlderFiles } from '../stages/ask-before-older-files.ts'
import { inputsOf, readSecrets } from '../stages/step-inputs.ts'
import { knownOperation } from './registry.ts'

/** The parts of the controller that an operation needs in any of its stages, or after them. */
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

/** Refuses an operation, before its snapshot, record and edit, if a later part of it would fail on the controller. */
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
  // The run refuses a missing pki/, or creates it before its first change.
  if (store !== undefined) {
    const issues = leadsTo !== undefined && (await prepareDue(session, store, leadsTo, observed))
    if (issues || pki || clientFiles) refuseUnwritable(store.folder, 'certificates or facts about the cluster')
    if (issues || (clientFiles && lacksClientLeaf(store))) await store.proveKey()
    if (clientFiles)
      for (const name of ['', ...usableClients(store), ...Object.keys(cluster.tls.clients)])
        refuseUnwritable(join(store.folder, 'clients', name), 'the files for clients')
  }
  if (leadsTo === undefined) return
  const stages = (await knownOperation(record))?.stages ?? []
  const members = hostsOf(leadsTo, observed)
  if (inputsOf(stages).binaries) {
    const architectures = new Set(reachedHosts(members).flatMap(([, on]) => on.architecture ?? []))
    await bringBinaries({ ...session, cluster: leadsTo, architectures, download: true })
  }
  await confirmOlderFiles(stages, session, members)
}

/**
 * Returns true if certificates are due, and gets those of a signer. Throws if the CA or the clocks allow no valid
 * certificate. A repair does not wait for those of clients.
 */
async function prepareDue(
  { state, emit }: Session,
  store: PkiStore,
  all: Cluster,
  observed: ObservedState,
): Promise<boolean> {
  const cluster = areAllHealthy(all, observed) ? all : { ...all, tls: { ...all.tls, clients: {} } }
  const [pki, hosts] = [new ClusterPki({ cluster, state, emit }), hostsOf(cluster, observed)]
  const isDue = (await pki.toBeMade(store, hosts)).length > 0
  if (isDue) await pki.signAhead(store, hosts)
  return isDue
}

function lacksClientLeaf(store: PkiStore): boolean {
  return usableClients(store).some((name) => store.leaf(name, 'client') === undefined)
}
