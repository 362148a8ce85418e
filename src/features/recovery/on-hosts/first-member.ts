import { writeRecord } from '#engine/located-record.ts'
import { idsOfNewCluster } from '#etcd/member-ids.ts'
import type { RestoredUsers } from '#features/auth/api.ts'
import { clientUrls, peerUrl } from '#inventory/network/urls.ts'
import { clusterTokenOn } from '#observe/cluster-token.ts'
import { databaseOf, type DatabaseLocation } from '#observe/data/host-file.ts'
import { reached } from '#observe/state.ts'
import { contextOf } from '#session/session.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import { withLocks } from '#session/with-locks.ts'
import { locksToRemove } from '../locks/remove.ts'
import { correctOnHost } from '../prepare/correct.ts'
import { dataOnHost } from '../restore/data.ts'
import { proveWrites } from '../restore/prove-writes.ts'
import { restorationOf } from '../restore/recorded.ts'
import { settleUsers } from '../users/settle.ts'
import { findSource, findSourceLocation } from './find-source.ts'
import { among, runAmong, type Forming } from './forming.ts'

/**
 * Restores the data of the first member, which the others will join, and records the new cluster in `pki/`. Until then
 * the member's unit is disabled, so that a reboot does not start it. `prepared` is data that was built while the old
 * cluster still ran. `forming` is the context of the restore: `source` is the file to restore, on the first member's
 * host, and `running` has the options for the stages, with the operation record.
 */
export async function restoreFirst(forming: Forming): Promise<RestoredUsers | undefined> {
  const { session, running, source, prepared } = forming
  const { cluster } = session
  const { host } = source
  const recorded = restorationOf(running.locatedRecord.operation)
  const locateSource = (): Promise<DatabaseLocation> => findSourceLocation(session, recorded)
  const file = prepared === undefined ? await findSource(session, source, recorded) : source
  const users = await settleUsers(session, recorded, locateSource, prepared?.users)
  // The first host may be lost, so the others need the record too.
  if (cluster.nodes.length > 1)
    await withLocks(session, (locked) => writeRecord(running.locatedRecord, contextOf(locked)))
  const { stages } = (await import('../../../../playbooks/recover.ts')).restoreFirstMember
  const restores = { ...dataOnHost(file, recorded), prepared }
  const observed = await runAmong(forming, [host], stages, { scope: wholeInventory, restores })
  const token = clusterTokenOn(cluster, reached(observed, host)) ?? ''
  // If the member got the prepared data, its locks and users are corrected already, except for later changes.
  const usedPrepared = prepared?.token === token ? prepared : undefined
  await correctOnHost(
    session,
    { host, path: databaseOf(cluster, host) },
    {
      locks: await locksToRemove(recorded, async () => forming.readLocks(await locateSource()), usedPrepared?.locks),
      users: users === usedPrepared?.users ? undefined : users?.users,
    },
  )
  const first = among(forming, [host]).cluster.nodes
  const urls = first.map((node) => peerUrl(cluster, node))
  const store = await session.state.openPki()
  // Remember the raised revision, so that a later restore can start above it, and the ID that etcd will derive.
  await store?.records.rememberEtcdRevision((recorded.source?.revision ?? 0) + (recorded.raise ?? 0))
  await store?.records.rememberFormed({
    clusterId: idsOfNewCluster(urls, token).clusterId,
    token,
    formedAt: new Date(),
  })
  return users
}

/** Starts the cluster of one, and clears the alarms that came with its data. */
export async function startFirst(forming: Forming): Promise<void> {
  const { session, running, source } = forming
  const { cluster, emit } = session
  const { stages } = (await import('../../../../playbooks/recover.ts')).startFirstMember
  const restores = dataOnHost(source, restorationOf(running.locatedRecord.operation))
  const observed = await runAmong(forming, [source.host], stages, { restores })
  const alone = among(forming, [source.host])
  // A rejected write does not keep the others from joining. The restore tries again at its end, and reports it then.
  const rejection = await withLocks(alone, (locked) => proveWrites(locked, observed, undefined))
  if (rejection !== undefined) return
  const urls = alone.cluster.nodes.flatMap((node) => clientUrls(cluster, node)).join(', ')
  const risk = cluster.nodes.length > 1 ? `; until the others have joined, only ${source.host} has the new writes` : ''
  emit({ type: 'note', message: `the cluster serves: ${source.host} accepts writes at ${urls}${risk}` })
}
