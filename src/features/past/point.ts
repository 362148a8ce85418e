import { refusedError, type DeployError } from '#base/errors.ts'
import { timeText, type Moment } from '#etcd/moment.ts'
import {
  notAskedText,
  reachFrom,
  replaySeconds,
  restorableSpans,
  timeOfEnd,
  type Journal,
} from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { ageText, bytesText, countText, secondsText } from '#ui/units.ts'
import type { Archive } from './archive.ts'
import type { BackupJson } from './backups/backup-model.ts'
import { markOfBackup } from './backups/choose-backup.ts'
import { spansText } from './backups/spans-text.ts'
import { readGeneration } from './generations.ts'
import { baseFor, findMarkAt, reportTimeOf } from './moments.ts'
import { chooseBackup, newestGoodBackup, type BackupChoice } from './newest-backup.ts'
import { isLarge } from './read-snapshot.ts'

/**
 * A point in time that can be restored: a backup, and optionally a replay of the journal (the saved log of writes) from
 * it to a later revision.
 */
export interface Point {
  archive: Archive
  backup: BackupJson
  replay?: Replayed
}

/** The part of a journal to replay onto a backup: up to and including `revision`. */
export interface Replayed {
  journal: Journal
  revision: number
  /** The last known time at which the cluster had no later revision. */
  timeMs: number | undefined
}

export interface PointChoice extends BackupChoice {
  /** The wanted time or revision. Without it: the named backup alone, or the newest backup with all of its journal. */
  moment: Moment | undefined
  /** False after `--no-journal`. */
  journal: boolean
}

/**
 * Chooses the point to restore, and prints what the user must know of it. `archive` has the backups, the newest first.
 * They are on the hosts, or in a local directory if `archive.copies` is set.
 */
export async function choosePoint(session: Session, archive: Archive, choice: PointChoice): Promise<Point> {
  const { moment } = choice
  const point = await (moment ? atMoment(session, archive, choice, moment) : latest(session, archive, choice))
  const { backup, replay } = point
  // If the chosen copy is damaged, choose again without it.
  if ((await archive.copies?.isIntact(backup)) === false) {
    const backups = archive.backups.filter((each) => each !== backup)
    if (backups.length > 0) return choosePoint(session, { ...archive, backups }, choice)
    throw refusedError({
      message: `${backup.host} has no intact backup`,
      next: 'copy the files again, or use another directory',
    })
  }
  if (replay !== undefined) reportReplay(session, backup, replay, moment === undefined)
  const [latestBackup] = archive.backups
  // A restore gives the cluster a new ID. So a newer backup with another ID may mean that this controller knows only
  // the cluster from before a restore.
  if (
    archive.copies !== undefined &&
    choice.clusterId === undefined &&
    latestBackup !== undefined &&
    latestBackup.clusterId !== backup.clusterId
  )
    session.emit({
      type: 'warning',
      message: `${latestBackup.name} is a later backup, but of the cluster ${latestBackup.clusterId}`,
      next: [`to use the data of that cluster, add --cluster-id ${latestBackup.clusterId}`],
    })
  return point
}

/** The last known time at which the cluster had the data of a point. */
export function timeOfPoint({ backup, replay }: Point): string | undefined {
  if (replay === undefined) return backup.time
  return replay.timeMs === undefined ? undefined : new Date(replay.timeMs).toISOString()
}

/** One line that says where the data of a point comes from, and how new it is. */
export function pointText(point: Point, now: Date): string {
  const { archive, backup, replay } = point
  const source = `the backup ${backup.name} ${replay ? 'and its journal ' : ''}${archive.copies ? 'in' : 'on'} ${backup.host}`
  const time = timeOfPoint(point)
  const revision = replay?.revision ?? backup.revision
  const newness = [revision > 0 && `revision ${revision}`, time !== undefined && `as of ${timeWithAge(time, now)}`]
  return `${source}: ${newness.filter((part) => part !== false).join(', ')}`
}

/** A time in the future has no age. */
function timeWithAge(time: string, now: Date): string {
  const timeMs = Date.parse(time)
  const ageS = (now.getTime() - timeMs) / 1000
  return ageS < 0 ? timeText(timeMs) : `${timeText(timeMs)} (${ageText(ageS)} ago)`
}

async function latest(session: Session, archive: Archive, choice: PointChoice): Promise<Point> {
  const backup = chooseBackup(session, choice, archive)
  const replay =
    choice.name === undefined && choice.journal ? await replayAfterBackup(session, archive, backup) : undefined
  return { archive, backup, ...(replay && { replay }) }
}

/** Returns the replay of all of the journal that follows a backup. Warns if further revisions lie behind a gap. */
export async function replayAfterBackup(
  { emit }: Session,
  archive: Archive,
  backup: BackupJson,
): Promise<Replayed | undefined> {
  const journal = await archive.journal(backup.clusterId)
  const revision = reachFrom(journal.spans, backup.revision)
  const lastSavedRevision = journal.segments.reduce((max, { last }) => Math.max(max, last), 0)
  if (lastSavedRevision > revision)
    emit({
      type: 'warning',
      code: 'journal-gap',
      message: `the journal lacks revision ${revision + 1}, so the later writes up to revision ${lastSavedRevision} cannot be restored${notAskedText(journal.notAsked)}`,
    })
  return revision > backup.revision ? { journal, revision, timeMs: timeOfEnd(journal.segments, revision) } : undefined
}

export function reportReplay(
  { emit }: Session,
  backup: BackupJson,
  replay: Replayed,
  suggestsNoJournal: boolean,
): void {
  const { journal, revision, timeMs } = replay
  const added = `${countText(revision - backup.revision, 'revision')} to ${backup.name}, up to revision ${revision}`
  const transfer = isLarge(backup) ? `, and the time for ${bytesText(backup.sizeBytes)} to pass the controller` : ''
  const takes = `${secondsText(1000 * replaySeconds(journal, backup, revision))}${transfer}`
  const offer = suggestsNoJournal ? '; to leave it out, add --no-journal' : ''
  const time = timeMs === undefined ? '' : ` (${timeText(timeMs)})`
  emit({ type: 'note', message: `the journal adds ${added}${time}; its replay takes about ${takes}${offer}` })
}

async function atMoment(session: Session, archive: Archive, choice: PointChoice, moment: Moment): Promise<Point> {
  const { name, presentId } = choice
  const named = archive.backups.find((each) => each.name === name)
  const presentIdIfBackedUp = archive.backups.find((each) => each.clusterId === presentId)?.clusterId
  // This throws the error for a name that no backup has.
  if (name !== undefined && named === undefined) chooseBackup(session, choice, archive)
  const { clusterId } = named ?? newestGoodBackup(archive.backups, choice.clusterId ?? presentIdIfBackedUp)
  // The backups and the journal of that cluster ID.
  let generation = await readGeneration(archive, clusterId)
  // The wanted revision may be so new that the hosts have not saved it yet. Then make them save the journal now.
  const isUnsaved =
    moment.kind === 'revision' &&
    generation.journal.segments.every(({ last }) => last < moment.revision) &&
    generation.backups.every((each) => each.revision !== moment.revision)
  if (isUnsaved && clusterId === presentId) {
    await archive.saveJournal?.()
    generation = await readGeneration(archive, clusterId)
  }
  const { journal } = generation
  const notRestorable = (what: string): DeployError => notRestorableError(session, archive, journal, clusterId, what)
  let revision: number = moment.kind === 'revision' ? moment.revision : 0
  let timeMs: number | undefined = undefined
  if (moment.kind === 'time') {
    const mark = await findMarkAt(session, generation, moment)
    if (mark === undefined) throw notRestorable(timeText(moment.timeMs))
    ;({ revision, timeMs } = mark)
  }
  const bases = named === undefined ? generation.backups : [named]
  // A copy without an .info file has the revision 0, so find it by its time.
  const base =
    revision === 0
      ? bases.find((each) => markOfBackup(each).timeMs === timeMs)
      : baseFor(revision, bases, journal.spans)
  if (base === undefined) throw notRestorable(`revision ${revision}${named === undefined ? '' : ` from ${named.name}`}`)
  timeMs ??= await reportTimeOf(session, generation, revision)
  const backup = chooseBackup(session, { ...choice, name: base.name }, archive)
  return { archive, backup, ...(revision > backup.revision && { replay: { journal, revision, timeMs } }) }
}

function notRestorableError(
  session: Session,
  archive: Archive,
  journal: Journal,
  clusterId: string,
  what: string,
): DeployError {
  const others = new Set(archive.backups.map((each) => each.clusterId).filter((id) => id !== clusterId))
  const hasJournal = archive.copies !== undefined || session.cluster.backup?.journalS !== undefined
  return refusedError({
    code: 'moment-not-restorable',
    message: `no backup and journal lead to ${what}${notAskedText(journal.notAsked)}`,
    tried: 'find the spans of time that can be restored',
    answered: spansText(restorableSpans(archive.backups, journal.segments)).join('\n') || 'only the backups themselves',
    next: [
      hasJournal
        ? 'choose a moment in one of these spans, or a backup'
        : `${session.cluster.file} sets no backup.journal: choose a backup`,
      ...[...others].map((id) => `for the backups of an earlier or later cluster, add --cluster-id ${id}`),
    ],
  })
}
