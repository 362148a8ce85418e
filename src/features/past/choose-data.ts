import { basename } from 'node:path'

import { timeText, type Moment } from '#etcd/moment.ts'
import { reachFrom, readSegments, timeOfEnd } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { archiveIn, archiveOnHosts, type Archive } from './archive.ts'
import type { RestoreRequest, BackupJson } from './backups/backup-model.ts'
import { newestGood, markOfBackup } from './backups/choose-backup.ts'
import type { Copies } from './backups/copies.ts'
import { timeOf } from './backups/parse-backups.ts'
import { refuseMissingFile, readListing, refuseUnknown } from './backups/read-backups.ts'
import { readEras, eraAt, warnOfOtherEra } from './eras.ts'
import { newestOf } from './newest-backup.ts'
import { choosePoint, type PointChoice, type Point } from './point.ts'

export interface DataChoice extends PointChoice {
  copies?: Copies | undefined
  /** Set by `snapshot restore`, which may be a rerun. `hasData`: a host still has a member of the present cluster. */
  restoring?: { hasData: boolean }
}

/** Chooses among the clusters that have backups on the hosts or in a directory, and then the data of that cluster. */
export async function chooseData(session: Session, choice: DataChoice): Promise<Point> {
  const archive = await open(session, choice)
  if (choice.name !== undefined) return choosePoint(session, archive, choice)
  const { backups } = archive
  const { moment, presentId } = choice
  const clusterId =
    choice.clusterId?.toLowerCase() ??
    (await (moment ? clusterAt(session, archive, moment, presentId) : clusterOfRerun(session, archive, choice)))
  const wantedId = clusterId ?? presentId
  const clusterIds = new Set(backups.map((backup) => backup.clusterId))
  await warnOfLoneJournals(session, archive, wantedId, choice.copies)
  if ((clusterIds.size > 1 || clusterId !== undefined) && !clusterIds.has(wantedId ?? '')) {
    const journals = new Map<string, string>()
    for (const id of clusterIds) journals.set(id, await reachText(archive, newestGood(backups, id)))
    // This throws the error that lists the clusters.
    newestOf(backups, clusterId, journals)
  }
  return choosePoint(session, archive, { ...choice, clusterId })
}

export function requestOf({ name, moment, journal }: Pick<PointChoice, 'name' | 'moment' | 'journal'>): RestoreRequest {
  if (name !== undefined || moment !== undefined) return 'other'
  return journal ? 'latest' : 'no-journal'
}

async function open(session: Session, { copies, name, clusterId }: DataChoice): Promise<Archive> {
  if (copies !== undefined) {
    for (const why of copies.leftOut)
      session.emit({ type: 'warning', message: `${why}, so newer copies may be left out` })
    return archiveIn(session, copies)
  }
  if (name !== undefined) refuseMissingFile(session.cluster, name)
  const { backups, unread } = await readListing(session)
  const isWanted = (backup: BackupJson): boolean =>
    backup.name === (name ?? backup.name) && backup.clusterId === (clusterId?.toLowerCase() ?? backup.clusterId)
  if (!backups.some(isWanted))
    refuseUnknown(unread, name ?? (clusterId === undefined ? 'a backup' : `a backup of the cluster ${clusterId}`))
  return archiveOnHosts(session, backups)
}

/** Returns the ID of the cluster that served at a moment, if it has a backup. */
async function clusterAt(
  session: Session,
  archive: Archive,
  moment: Moment,
  presentId: string | undefined,
): Promise<string | undefined> {
  const eras = await readEras(session, archive, presentId === undefined ? undefined : { clusterId: presentId })
  const era = eraAt(eras, moment, presentId)
  // Copies without a description may be of any cluster.
  if (era === undefined || era.backups.length === 0 || era.clusterId === '0') return undefined
  warnOfOtherEra(session, era, eras.find(({ clusterId }) => clusterId === presentId) ?? eras.at(-1) ?? era)
  return era.clusterId
}

/**
 * The backup at the end of a restore must not change what the same command restores. Returns the ID of the cluster from
 * which the newest one was restored, if the user repeats that restore before a later backup.
 */
async function clusterOfRerun(session: Session, archive: Archive, choice: DataChoice): Promise<string | undefined> {
  const { backups } = archive
  const { presentId, restoring } = choice
  const own = backups.filter(({ clusterId }) => clusterId === (presentId ?? backups[0]?.clusterId))
  const first = own.find(({ restore }) => restore !== undefined)
  const source = backups.find(
    ({ clusterId, name }) => clusterId !== first?.clusterId && timeOf(name.slice(0, 20)) === first?.restore?.sourceTime,
  )
  if (restoring === undefined || first === undefined || source === undefined) return undefined
  if (own.length > 1 || first.restore?.request !== requestOf(choice)) return undefined
  // After a loss, the backup and the journal of the restored cluster are all that is left of its writes.
  const hasWrites = async (): Promise<boolean> => (await reachOf(archive, first)).revision > first.revision
  if (presentId === undefined ? await hasWrites() : !restoring.hasData) return undefined
  session.emit({
    type: 'warning',
    message: `the cluster ${first.clusterId} was restored from the cluster ${source.clusterId}, so this command uses the same one`,
    next: [`for the data of the restored cluster instead, add --cluster-id ${first.clusterId}`],
  })
  return source.clusterId
}

/** Warns if the wanted or a later cluster has a journal but no backup, because its writes cannot be restored. */
export async function warnOfLoneJournals(
  session: Session,
  archive: Archive,
  wantedId: string | undefined,
  copies?: Copies,
): Promise<void> {
  const { backups } = archive
  // Copies without a description may be of any cluster.
  if (backups[0]?.clusterId === '0' || backups.some(({ clusterId }) => clusterId === wantedId)) return
  const clusterIds =
    copies?.files.flatMap((file) => segmentName.exec(basename(file))?.[1] ?? []) ??
    (await readSegments(session)).map(({ clusterId }) => clusterId)
  const newestMs = backups[0] === undefined ? 0 : markOfBackup(backups[0]).timeMs
  for (const id of new Set(clusterIds)) {
    if (backups.some(({ clusterId }) => clusterId === id)) continue
    const end = (await archive.journal(id)).segments.toSorted((a, b) => a.last - b.last || a.toMs - b.toMs).at(-1)
    if (end === undefined || (id !== wantedId && end.toMs < newestMs)) continue
    session.emit({
      type: 'warning',
      code: 'journal-without-backup',
      message: `the journal of the cluster ${id} reaches revision ${end.last} (${timeText(end.toMs)}), but no backup of that cluster was found, so its writes cannot be restored`,
    })
  }
}

/** The copy of an open or a closed segment. */
const segmentName = /(?:^|-)([0-9a-f]{1,16})-(?:open-[ab]|\d+-\d+-\d+-\d+-[0-9a-f]{16})-.+\.journal\.gz$/

async function reachOf(
  archive: Archive,
  backup: BackupJson,
): Promise<{ revision: number; timeMs: number | undefined }> {
  const { spans, segments } = await archive.journal(backup.clusterId)
  const revision = reachFrom(spans, backup.revision)
  return { revision, timeMs: timeOfEnd(segments, revision) }
}

async function reachText(archive: Archive, backup: BackupJson | undefined): Promise<string> {
  if (backup === undefined) return ''
  const { revision, timeMs } = await reachOf(archive, backup)
  if (timeMs === undefined) return '; no journal was found that continues it'
  return `; its journal reaches revision ${revision} (${timeText(timeMs)})`
}
