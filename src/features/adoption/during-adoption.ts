import { refusedError } from '#base/errors.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { observeMembers } from '#found/observe-members.ts'
import { searchEtcd } from '#found/search.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { importCertificates } from './conversion/import-certificates.ts'

/** The members that are not converted yet. */
export interface FoundMembers {
  session: Session
  etcds: ReadonlyMap<string, FoundEtcd>
  observed: ObservedState
  store: PkiStore | undefined
}

/** Runs before anything is written, and throws to refuse the command. */
export type ConfirmFound = (found: FoundMembers) => Promise<void>

/**
 * Lets a command work with members that are not converted yet. Only for the removal and the replacement of a dead
 * member, because a conversion needs all members.
 */
export async function duringAdoption(session: Session, confirm?: ConfirmFound): Promise<Session> {
  const { cluster } = session
  const store = await session.state.openPkiToSign()
  const mayBeFound = store === undefined || cluster.tls.mode === 'off' || store.issued.some(({ adopted }) => adopted)
  if (!mayBeFound) return session
  const { cluster: withFound, observed } = await observeMembers(session)
  const found = withFound.nodes.filter((node) => node.found !== undefined)
  if (found.length === 0) return session
  const now = { ...session, cluster: withFound }
  if (store !== undefined && confirm === undefined) return now
  const searched = await Promise.all(
    found.map(async ({ name, foundData }) => {
      const { data } = clusterOn(cluster, name).paths
      const all = await searchEtcd(session, name)
      return all.flatMap((etcd) => ([data, foundData].includes(etcd.dataDir) ? [[name, etcd] as const] : []))
    }),
  )
  const etcds = new Map(searched.flat())
  await confirm?.({ session: now, etcds, observed, store })
  if (store !== undefined) return now
  const clusterId = reachedHosts(observed).flatMap(([, on]) => on.etcd?.clusterId ?? [])[0]
  if (clusterId === undefined) throw refusedError({ message: 'no member tells the ID of the cluster' })
  await importCertificates(now, etcds, { clusterId, given: undefined })
  return now
}
