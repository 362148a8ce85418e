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
import { databasesOn } from '#observe/data/host-file.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { checkQuota } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { leastRaise } from './amounts.ts'
import { copyPath } from './data.ts'
import { largestDatabase } from './database-sizes.ts'
import type { DataFile, Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'
import { checkSpace } from './space.ts'
import { stopMembers } from './stop-members.ts'

/**
 * If a host dies while the new cluster is formed, the others start over without it, as their data lists it as a member.
 * If they have had a quorum, clients may have written already. Then this function stops them, and returns their newest
 * data as the source. Each run does so while that data is in place, because a boot starts the members again.
 */
export async function rescueWrites(situation: Situation): Promise<Pick<Restoration, 'rescued' | 'raise'>> {
  const { session: whole, observed, hasEnded, earlier } = situation
  // A cluster that is formed through one member does not start over: it removes the member of a dead host.
  if (earlier?.onHost !== undefined) return {}
  const { cluster } = whole
  const served = reachedHosts(observed)
    .filter(([name, on]) => on.files.has(layoutOf(cluster).wasReady) && survivorsOf(cluster, observed).includes(name))
    .map(([name]) => name)
  const attempt = abandonedAttempt(cluster, observed)
  if (!hasEnded || attempt === undefined) return {}
  const data = await largestDatabase(whole, await databasesOn(whole, survivorsOf(cluster, observed)))
  refuse(whole, [...checkQuota(cluster, data), ...(await checkSpace(whole, observed, data.sizeBytes))])
  if (served.length === 0) return {}
  return withLocks(whole, async (session) => {
    await stopMembers(session, observed)
    const copies: DataFile[] = []
    for (const name of served) {
      const file = copyPath(session, attempt.clusterId, name)
      if (!(await copyDatabase(session, name, file)))
        session.emit({
          type: 'warning',
          host: name,
          message: `its database is damaged, so an earlier copy is used, which may lack its last writes: ${file}`,
        })
      const status = await snapshotStatus(file)
      copies.push({ label: name, file, sha256: status.sha256, revision: servedRevision(status) })
    }
    const [rescued] = [...copies, ...(earlier?.rescued ? [earlier.rescued] : [])].toSorted(
      (a, b) => b.revision - a.revision,
    )
    for (const { file } of copies) if (file !== rescued?.file) rmSync(file)
    return rescued === undefined ? {} : { rescued, raise: leastRaise }
  })
}

/** Ends the members of an attempt that had other hosts, and renames their data. */
export async function endAbandoned(session: Session, gone: readonly RecordedMember[]): Promise<void> {
  const { cluster } = session
  const attempt = abandonedAttempt(cluster, await observeHosts(session))
  if (attempt === undefined) return
  const { clusterId, token, peerUrls } = attempt
  const members = gone.filter((member) => peerUrls.includes(peerUrl(cluster, member)))
  // The attempt is recorded first, because the hosts no longer show it once its members have ended.
  await (await session.state.openPki())?.records.abandon({ clusterId, token, members }, new Date())
  await endMembers(session, clusterId, { isRestoring: true })
}

interface Attempt {
  clusterId: string
  token: string
  peerUrls: string[]
}

/** The settings of a member are written before its data, and removed after it. */
function abandonedAttempt(cluster: Cluster, observed: ObservedState): Attempt | undefined {
  return reachedHosts(observed).flatMap(([, on]) => attemptOn(cluster, on) ?? [])[0]
}

function attemptOn(cluster: Cluster, on: ReachedHost): Attempt | undefined {
  if (ownershipOf(cluster, on, 'settings').kind !== 'ours')
    return on.formed && { clusterId: on.formed.clusterId, token: on.formed.token, peerUrls: [] }
  const settings = envValues(on.files.get(layoutOf(cluster).env)?.text ?? '')
  const [members, token] = [settings['ETCD_INITIAL_CLUSTER'] ?? '', clusterTokenOn(cluster, on) ?? '']
  if (members === initialCluster(cluster)) return undefined
  const peerUrls = members.split(',').map((member) => member.slice(member.indexOf('=') + 1))
  return { clusterId: idsOfNewCluster(peerUrls, token).clusterId, token, peerUrls }
}
