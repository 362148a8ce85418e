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
import { readGenerations, generationAt, warnOfOtherGeneration } from './generations.ts'
import { confirmIncompleteCopies, signsOfMissingCopies } from './incomplete-copies.ts'
import { newestGoodBackup } from './newest-backup.ts'
import { choosePoint, pointText, type PointChoice, type Point } from './point.ts'

export interface DataChoice extends PointChoice {
  /** A local directory with copies of backups, which is searched instead of the hosts. */
  copies?: Copies | undefined
  /** Set by `snapshot restore`, which may be a rerun. `hasData`: a host still has a member of the present cluster. */
  restoring?: { hasData: boolean }
  /** Set by `snapshot test`, which changes nothing, and so only warns of copies that may be incomplete. */
  isTest?: true
}

/**
 * Chooses the point to restore: a backup, and how much of its journal (the saved log of later writes) to replay. The
 * user gives a backup's `name`, a `moment`, or neither for the latest data. Every restore gives the cluster a new ID,
 * so there may be backups of several IDs, and one of these is chosen first; by default that of the present cluster.
 * Asks if a directory of copies may lack newer data. `pointText` describes the result in one line.
 */
export async function chooseData(session: Session, choice: DataChoice): Promise<Point> {
  const archive = await openArchive(session, choice)
  if (choice.name !== undefined) return choosePoint(session, archive, choice)
  const { backups } = archive
  const { moment, presentId } = choice
  const chosenId =
    choice.clusterId?.toLowerCase() ??
    (await (moment ? clusterAt(session, archive, moment, presentId) : clusterOfRerun(session, archive, choice)))
  const wantedId = chosenId ?? presentId
  const idsWithBackups = new Set(backups.map((backup) => backup.clusterId))
  const loneJournals = await warnOfLoneJournals(session, archive, wantedId)
  // Refuse if the wanted cluster has no backup, unless there is just one cluster and the user has asked for no other.
  if ((idsWithBackups.size > 1 || chosenId !== undefined) && !idsWithBackups.has(wantedId ?? '')) {
    const journals = new Map<string, string>()
    for (const id of idsWithBackups) journals.set(id, await reachText(archive, newestGood(backups, id)))
    // This throws the error that lists the clusters.
    newestGoodBackup(backups, chosenId, journals)
  }
  const point = await choosePoint(session, archive, { ...choice, clusterId: chosenId })
  if (archive.copies === undefined) return point
  const signs = signsOfMissingCopies({
    point,
    copies: archive.copies,
    journal: await archive.journal(point.backup.clusterId),
    loneJournals,
    inventory: session.cluster.backup,
    moment,
    wantsJournal: choice.journal,
  })
  await confirmIncompleteCopies(session, point, signs, choice.journal && choice.isTest !== true)
  session.emit({ type: 'note', message: `the data is that of ${pointText(point, new Date())}` })
  return point
}

/**
 * Classifies what the user has asked for. A restore records that in the first backup of the new cluster, so that
 * `clusterOfRerun` can recognize a repeated command.
 */
export function pointRequest({
  name,
  moment,
  journal,
}: Pick<PointChoice, 'name' | 'moment' | 'journal'>): RestoreRequest {
  if (name !== undefined || moment !== undefined) return 'other'
  return journal ? 'latest' : 'no-journal'
}

async function openArchive(session: Session, { copies, name, clusterId }: DataChoice): Promise<Archive> {
  if (copies !== undefined) return archiveIn(session, copies)
  if (name !== undefined) refuseMissingFile(session.cluster, name)
  const { backups, unread } = await readListing(session)
  const isWanted = (backup: BackupJson): boolean =>
    backup.name === (name ?? backup.name) && backup.clusterId === (clusterId?.toLowerCase() ?? backup.clusterId)
  if (!backups.some(isWanted))
    refuseUnknown(unread, name ?? (clusterId === undefined ? 'a backup' : `a backup of the cluster ${clusterId}`))
  return archiveOnHosts(session, backups)
}

/**
 * Returns the ID of the cluster that served at a moment, if it has a backup. A generation is the life of one such ID.
 */
async function clusterAt(
  session: Session,
  archive: Archive,
  moment: Moment,
  presentId: string | undefined,
): Promise<string | undefined> {
  const generations = await readGenerations(
    session,
    archive,
    presentId === undefined ? undefined : { clusterId: presentId },
  )
  const generation = generationAt(generations, moment, presentId)
  // The ID '0' stands for copies without an .info file, which may be of any cluster.
  if (generation === undefined || generation.backups.length === 0 || generation.clusterId === '0') return undefined
  warnOfOtherGeneration(
    session,
    generation,
    generations.find(({ clusterId }) => clusterId === presentId) ?? generations.at(-1) ?? generation,
  )
  return generation.clusterId
}

/**
 * A restore ends with a backup of the new cluster, and repeating the command must not restore that backup instead. If
 * the user repeats the restore before any later backup, returns the ID of the cluster that it was restored from.
 */
async function clusterOfRerun(session: Session, archive: Archive, choice: DataChoice): Promise<string | undefined> {
  const { backups } = archive
  const { presentId, restoring } = choice
  const clusterBackups = backups.filter(({ clusterId }) => clusterId === (presentId ?? backups[0]?.clusterId))
  const firstBackup = clusterBackups.find(({ restore }) => restore !== undefined)
  // The backup that was restored, found by the time at the start of its name.
  const source = backups.find(
    ({ clusterId, name }) =>
      clusterId !== firstBackup?.clusterId && timeOf(name.slice(0, 20)) === firstBackup?.restore?.sourceTime,
  )
  if (restoring === undefined || firstBackup === undefined || source === undefined) return undefined
  if (clusterBackups.length > 1 || firstBackup.restore?.request !== pointRequest(choice)) return undefined
  // It is no mere repetition if the restored cluster is lost: its hosts have no data, or it was removed after writes
  // that only its own journal has. Its own backup is then the right one.
  const hasWrites = async (): Promise<boolean> =>
    (await readReach(archive, firstBackup)).revision > firstBackup.revision
  if (presentId === undefined ? await hasWrites() : !restoring.hasData) return undefined
  session.emit({
    type: 'warning',
    message: `the cluster ${firstBackup.clusterId} was restored from the cluster ${source.clusterId}, so this command uses the same one`,
    next: [`for the data of the restored cluster instead, add --cluster-id ${firstBackup.clusterId}`],
  })
  return source.clusterId
}

/**
 * Warns if the wanted or a later cluster has a journal but no backup, because its writes cannot be restored. Returns
 * the warnings.
 */
export async function warnOfLoneJournals(
  session: Session,
  archive: Archive,
  wantedId: string | undefined,
): Promise<string[]> {
  const { backups, copies } = archive
  // The ID '0' stands for copies without an .info file, which may be of any cluster.
  if (backups[0]?.clusterId === '0' || backups.some(({ clusterId }) => clusterId === wantedId)) return []
  const idsWithJournals =
    copies?.files.flatMap((file) => segmentName.exec(basename(file))?.[1] ?? []) ??
    (await readSegments(session)).map(({ clusterId }) => clusterId)
  const newestMs = backups[0] === undefined ? 0 : markOfBackup(backups[0]).timeMs
  const messages: string[] = []
  for (const id of new Set(idsWithJournals)) {
    if (backups.some(({ clusterId }) => clusterId === id)) continue
    const end = (await archive.journal(id)).segments.toSorted((a, b) => a.last - b.last || a.toMs - b.toMs).at(-1)
    if (end === undefined || (id !== wantedId && end.toMs < newestMs)) continue
    messages.push(
      `the journal of the cluster ${id} reaches revision ${end.last} (${timeText(end.toMs)}), but no backup of that cluster was found, so its writes cannot be restored`,
    )
  }
  for (const message of messages) session.emit({ type: 'warning', code: 'journal-without-backup', message })
  return messages
}

/** The file name of a copied part of the journal. The group is the cluster ID. */
const segmentName = /(?:^|-)([0-9a-f]{1,16})-(?:open-[ab]|\d+-\d+-\d+-\d+-[0-9a-f]{16})-.+\.journal\.gz$/

/** The last revision to which the journal continues a backup without a gap, and its time. */
async function readReach(
  archive: Archive,
  backup: BackupJson,
): Promise<{ revision: number; timeMs: number | undefined }> {
  const { spans, segments } = await archive.journal(backup.clusterId)
  const revision = reachFrom(spans, backup.revision)
  return { revision, timeMs: timeOfEnd(segments, revision) }
}

async function reachText(archive: Archive, backup: BackupJson | undefined): Promise<string> {
  if (backup === undefined) return ''
  const { revision, timeMs } = await readReach(archive, backup)
  if (timeMs === undefined) return '; no journal was found that continues it'
  return `; its journal reaches revision ${revision} (${timeText(timeMs)})`
}
