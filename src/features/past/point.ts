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
import { bytesText, countText, secondsText } from '#ui/units.ts'
import type { Archive } from './archive.ts'
import type { BackupJson } from './backups/backup-model.ts'
import { markOfBackup } from './backups/choose-backup.ts'
import { spansText } from './backups/spans-text.ts'
import { readEra } from './eras.ts'
import { baseFor, markAt, reportTimeOf } from './moments.ts'
import { chooseBackup, newestOf, type BackupChoice } from './newest-backup.ts'
import { isLarge } from './read-snapshot.ts'

/** The data of a cluster at one revision: a backup, and the journal that leads from it to a later revision. */
export interface Point {
  archive: Archive
  backup: BackupJson
  replay?: Replayed
}

export interface Replayed {
  journal: Journal
  revision: number
  /** The last known time at which the cluster had no later revision. */
  timeMs: number | undefined
}

export interface PointChoice extends BackupChoice {
  /** Without it: the named backup alone, or the newest backup with all of its journal. */
  moment: Moment | undefined
  /** False after `--no-journal`. */
  journal: boolean
}

/** Chooses the data, and prints what the user must know of it. */
export async function choosePoint(session: Session, archive: Archive, choice: PointChoice): Promise<Point> {
  const { moment } = choice
  const point = await (moment ? atMoment(session, archive, choice, moment) : latest(session, archive, choice))
  const { backup, replay } = point
  if ((await archive.copies?.isIntact(backup)) === false) {
    const backups = archive.backups.filter((each) => each !== backup)
    if (backups.length > 0) return choosePoint(session, { ...archive, backups }, choice)
    throw refusedError({
      message: `${backup.host} has no intact backup`,
      next: 'copy the files again, or use another directory',
    })
  }
  if (replay !== undefined) reportReplay(session, backup, replay, moment === undefined)
  const endMs = replay?.timeMs ?? Date.parse(backup.time)
  const newer = archive.copies?.undescribed.find(({ time }) => moment === undefined && Date.parse(time) > endMs)
  if (newer !== undefined)
    session.emit({
      type: 'warning',
      message: `${newer.file} is newer, but has no description, so its cluster is unknown`,
      next: ['to use it, name this file instead of the directory'],
    })
  const [last] = archive.backups
  // Copies of a newer cluster ID may mean that this pki/ is from before a restore.
  if (
    archive.copies !== undefined &&
    choice.clusterId === undefined &&
    last !== undefined &&
    last.clusterId !== backup.clusterId
  )
    session.emit({
      type: 'warning',
      message: `${last.name} is a later backup, but of the cluster ${last.clusterId}`,
      next: [`to use the data of that cluster, add --cluster-id ${last.clusterId}`],
    })
  return point
}

async function latest(session: Session, archive: Archive, choice: PointChoice): Promise<Point> {
  const backup = chooseBackup(session, choice, archive)
  const replay = choice.name === undefined && choice.journal ? await allAfter(session, archive, backup) : undefined
  return { archive, backup, ...(replay && { replay }) }
}

/** What the journal adds to a backup. Warns if it continues after a gap. */
export async function allAfter({ emit }: Session, archive: Archive, backup: BackupJson): Promise<Replayed | undefined> {
  const journal = await archive.journal(backup.clusterId)
  const revision = reachFrom(journal.spans, backup.revision)
  const beyond = journal.segments.reduce((most, { last }) => Math.max(most, last), 0)
  if (beyond > revision)
    emit({
      type: 'warning',
      code: 'journal-gap',
      message: `the journal lacks revision ${revision + 1}, so the later writes up to revision ${beyond} cannot be restored${notAskedText(journal.notAsked)}`,
    })
  return revision > backup.revision ? { journal, revision, timeMs: timeOfEnd(journal.segments, revision) } : undefined
}

export function reportReplay({ emit }: Session, backup: BackupJson, replay: Replayed, isOffered: boolean): void {
  const { journal, revision, timeMs } = replay
  const added = `${countText(revision - backup.revision, 'revision')} to ${backup.name}, up to revision ${revision}`
  const transfer = isLarge(backup) ? `, and the time for ${bytesText(backup.sizeBytes)} to pass the controller` : ''
  const takes = `${secondsText(1000 * replaySeconds(journal, backup, revision))}${transfer}`
  const offer = isOffered ? '; to leave it out, add --no-journal' : ''
  const time = timeMs === undefined ? '' : ` (${timeText(timeMs)})`
  emit({ type: 'note', message: `the journal adds ${added}${time}; its replay takes about ${takes}${offer}` })
}

async function atMoment(session: Session, archive: Archive, choice: PointChoice, moment: Moment): Promise<Point> {
  const { name, presentId } = choice
  const named = archive.backups.find((each) => each.name === name)
  const present = archive.backups.find((each) => each.clusterId === presentId)?.clusterId
  // This throws the error for a name that no backup has.
  if (name !== undefined && named === undefined) chooseBackup(session, choice, archive)
  const { clusterId } = named ?? newestOf(archive.backups, choice.clusterId ?? present)
  let era = await readEra(archive, clusterId)
  const isUnsaved =
    moment.kind === 'revision' &&
    era.journal.segments.every(({ last }) => last < moment.revision) &&
    era.backups.every((each) => each.revision !== moment.revision)
  if (isUnsaved && clusterId === presentId) {
    await archive.saveJournal?.()
    era = await readEra(archive, clusterId)
  }
  const { journal } = era
  const notRestorable = (what: string): DeployError => noWay(session, archive, journal, clusterId, what)
  let [revision, timeMs]: [number, number | undefined] = [moment.kind === 'revision' ? moment.revision : 0, undefined]
  if (moment.kind === 'time') {
    const mark = await markAt(session, era, moment)
    if (mark === undefined) throw notRestorable(timeText(moment.timeMs))
    ;({ revision, timeMs } = mark)
  }
  const bases = named === undefined ? era.backups : [named]
  // Of a copy without a description, only the time is known.
  const base =
    revision === 0
      ? bases.find((each) => markOfBackup(each).timeMs === timeMs)
      : baseFor(revision, bases, journal.spans)
  if (base === undefined) throw notRestorable(`revision ${revision}${named === undefined ? '' : ` from ${named.name}`}`)
  timeMs ??= await reportTimeOf(session, era, revision)
  const backup = chooseBackup(session, { ...choice, name: base.name }, archive)
  return { archive, backup, ...(revision > backup.revision && { replay: { journal, revision, timeMs } }) }
}

function noWay(session: Session, archive: Archive, journal: Journal, clusterId: string, what: string): DeployError {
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
