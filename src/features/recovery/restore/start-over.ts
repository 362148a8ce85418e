import { rmSync } from 'node:fs'

import { layoutOf } from '#deployed/layout.ts'
import { refuse } from '#engine/refuse.ts'
import { idsOfNewCluster } from '#etcd/member-ids.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { endMembers } from '#features/cluster/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { initialCluster, peerUrl } from '#inventory/network/urls.ts'
import { clusterTokenOn } from '#observe/cluster-token.ts'
import { databaseOf, readDatabasesOn } from '#observe/data/host-file.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { checkQuota } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { withLogApplied } from '../recover/apply-log.ts'
import { newestSourcesFirst, type RecoverySource } from '../recover/choose.ts'
import { leastRaise } from './amounts.ts'
import { copyPath } from './data.ts'
import { largestDatabase } from './database-sizes.ts'
import type { DataFile, Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'
import { checkSpace } from './space.ts'
import { stopMembers } from './stop-members.ts'

/**
 * If a host dies while a restore bootstraps the new cluster, the others must start over without it, as their data lists
 * it as a member. But clients may already have written to that abandoned attempt. This function then stops its members,
 * and returns their newest data (`rescued`) as the source of the next attempt, with the amount by which to `raise` its
 * revision. While that data is in place, each resumed run copies it anew, as a reboot starts the members.
 */
export async function rescueWrites(situation: Situation): Promise<Pick<Restoration, 'rescued' | 'raise'>> {
  const { session: unlockedSession, observed, hasEnded: oldClusterHasEnded, earlier } = situation
  // `earlier` is the record of the interrupted restore. With `onHost`, it restores one member and lets the others join.
  // Such a restore need not start over, as it can remove the member of a dead host.
  if (earlier?.onHost !== undefined) return {}
  const { cluster } = unlockedSession
  // The unit creates `wasReady` once its member is ready for clients.
  const mayHaveWrites = reachedHosts(observed)
    .filter(
      ([name, hostState]) =>
        hostState.files.has(layoutOf(cluster).wasReady) && survivorsOf(cluster, observed).includes(name),
    )
    .map(([name]) => name)
  const attempt = abandonedAttempt(cluster, observed)
  if (!oldClusterHasEnded || attempt === undefined) return {}
  const data = await largestDatabase(
    unlockedSession,
    await readDatabasesOn(unlockedSession, survivorsOf(cluster, observed)),
  )
  refuse(unlockedSession, [
    ...checkQuota(cluster, data),
    ...(await checkSpace(unlockedSession, observed, data.sizeBytes)),
  ])
  if (mayHaveWrites.length === 0) return {}
  return withLocks(unlockedSession, async (session) => {
    await stopMembers(session, observed)
    const copies: (RecoverySource & { data: DataFile })[] = []
    for (const name of mayHaveWrites) {
      const file = copyPath(session, attempt.clusterId, name)
      const { path, log, doubt } = await withLogApplied(session, { host: name, path: databaseOf(cluster, name) })
      if (doubt !== undefined) session.emit({ type: 'warning', host: name, message: doubt })
      if (!(await copyDatabase(session, name, file, { path })))
        session.emit({
          type: 'warning',
          host: name,
          message: `its database is damaged, so an earlier copy is used, which may lack its last writes: ${file}`,
        })
      const status = await snapshotStatus(file)
      const data = { label: name, file, sha256: status.sha256, revision: servedRevision(status) }
      copies.push({ kind: 'survivor', name, ...data, log, data })
    }
    const [rescued] = [newestSourcesFirst(copies)[0]?.data, earlier?.rescued]
      .filter((each) => each !== undefined)
      .toSorted((a, b) => b.revision - a.revision)
    for (const { data } of copies) if (data.file !== rescued?.file) rmSync(data.file)
    return rescued === undefined ? {} : { rescued, raise: leastRaise }
  })
}

/** Ends the members of an attempt that had other hosts, and renames their data. */
export async function endAbandoned(session: Session, deadHosts: readonly RecordedMember[]): Promise<void> {
  const { cluster } = session
  const attempt = abandonedAttempt(cluster, await observeHosts(session))
  if (attempt === undefined) return
  const { clusterId, token, peerUrls } = attempt
  const members = deadHosts.filter((member) => peerUrls.includes(peerUrl(cluster, member)))
  // The attempt is recorded first, because the hosts no longer show it once its members have ended.
  await (await session.state.openPki())?.records.abandon({ clusterId, token, members }, new Date())
  await endMembers(session, clusterId, { isRestoring: true })
}

interface Attempt {
  clusterId: string
  token: string
  peerUrls: string[]
}

/**
 * Finds a bootstrap on the hosts that had other members than `cluster`. It looks at the members' settings files, as a
 * host has these whenever it has data: they are written before the data, and removed after it.
 */
function abandonedAttempt(cluster: Cluster, observed: ObservedState): Attempt | undefined {
  return reachedHosts(observed).flatMap(([, hostState]) => attemptOn(cluster, hostState) ?? [])[0]
}

function attemptOn(cluster: Cluster, hostState: ReachedHost): Attempt | undefined {
  // Without our settings file, only the host's bootstrap marker (`formed`) can identify the attempt.
  if (ownershipOf(cluster, hostState, 'settings').kind !== 'ours')
    return hostState.formed && { clusterId: hostState.formed.clusterId, token: hostState.formed.token, peerUrls: [] }
  const settings = envValues(hostState.files.get(layoutOf(cluster).env)?.text ?? '')
  const members = settings['ETCD_INITIAL_CLUSTER'] ?? ''
  const token = clusterTokenOn(cluster, hostState) ?? ''
  if (members === initialCluster(cluster)) return undefined
  const peerUrls = members.split(',').map((member) => member.slice(member.indexOf('=') + 1))
  return { clusterId: idsOfNewCluster(peerUrls, token).clusterId, token, peerUrls }
}
