import { refusedError } from '#base/errors.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { observeMembers } from '#found/observe-members.ts'
import { searchEtcd } from '#found/search.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { importCertificates } from './conversion/import-certificates.ts'

/** The members that another tool has set up and still runs, because `adopt --convert` has not converted them yet. */
export interface UnmanagedMembers {
  session: Session
  etcds: ReadonlyMap<string, UnmanagedEtcd>
  observed: ObservedState
  store: PkiStore | undefined
}

/** Runs before anything is written, and throws to refuse the command. */
export type ConfirmUnmanaged = (members: UnmanagedMembers) => Promise<void>

/**
 * Lets `member remove` and `member replace` work while another tool still runs some members. A dead member must be
 * dealt with first, because `adopt --convert` needs all members. Returns the session in which the nodes of that tool
 * have `found`, which tells how to reach them. If `pki/` does not exist yet, creates it from their certificates.
 */
export async function duringAdoption(session: Session, confirm?: ConfirmUnmanaged): Promise<Session> {
  const { cluster } = session
  const store = await session.state.openPkiToSign()
  // Avoid reading the hosts if possible. With TLS, a cluster that another tool has set up has either no `pki/` yet, or
  // one with imported (`adopted`) certificates.
  const mayHaveUnmanaged =
    store === undefined || cluster.tls.mode === 'off' || store.issued.some(({ adopted }) => adopted)
  if (!mayHaveUnmanaged) return session
  const { cluster: annotatedCluster, observed } = await observeMembers(session)
  const unmanagedNodes = annotatedCluster.nodes.filter((node) => node.found !== undefined)
  if (unmanagedNodes.length === 0) return session
  const annotatedSession = { ...session, cluster: annotatedCluster }
  // The details of the processes are needed only for `confirm`, and to create `pki/`.
  if (store !== undefined && confirm === undefined) return annotatedSession
  const searched = await Promise.all(
    unmanagedNodes.map(async ({ name, foundData }) => {
      const { data } = clusterOn(cluster, name).paths
      const all = await searchEtcd(session, name)
      // A host may run several etcds, so find the member's by its data directory. `foundData` is set if the data is
      // still in another directory than our unit will use.
      return all.flatMap((etcd) => ([data, foundData].includes(etcd.dataDir) ? [[name, etcd] as const] : []))
    }),
  )
  const etcds = new Map(searched.flat())
  await confirm?.({ session: annotatedSession, etcds, observed, store })
  if (store !== undefined) return annotatedSession
  const clusterId = reachedHosts(observed).flatMap(([, hostState]) => hostState.etcd?.clusterId ?? [])[0]
  if (clusterId === undefined) throw refusedError({ message: 'no member tells the ID of the cluster' })
  await importCertificates(annotatedSession, etcds, { clusterId, given: undefined })
  return annotatedSession
}
