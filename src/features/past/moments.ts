import { suggest } from '#base/suggest.ts'
import { markBefore, markText, timesAround, timesText, timeText, type Moment, type TimeMark } from '#etcd/moment.ts'
import { notAskedText, reachFrom, type Span } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { markOfBackup } from './backups/choose-backup.ts'
import type { ClusterGeneration } from './generations.ts'

type Emitting = Pick<Session, 'emit'>

/**
 * etcd's revisions have no times, so times come from backups and from the journal, the saved log of writes. Reads time
 * marks (pairs of a time and a revision) from all backups, and from the journal near a time or some revisions.
 */
export async function readTimeMarks(
  { backups, journal }: ClusterGeneration,
  near: { timeMs: number } | Span,
): Promise<TimeMark[]> {
  return [...backups.filter(({ isFutureDated }) => !isFutureDated).map(markOfBackup), ...(await journal.marks(near))]
}

/**
 * Finds the last revision that is known to be earlier than a time, and prints how certain it is. `marksFromValues` has
 * further marks, from timestamps in the values of keys. In the result, `isExact` means that nothing was written between
 * the mark and that time, and `gap` describes missing revisions of the journal right after the mark.
 */
export async function findMarkAt(
  session: Emitting,
  generation: ClusterGeneration,
  moment: Extract<Moment, { kind: 'time' }>,
  marksFromValues: readonly TimeMark[] = [],
): Promise<(TimeMark & { isExact: boolean; gap: string | undefined }) | undefined> {
  const { timeMs } = moment
  const marks = [...(await readTimeMarks(generation, moment)), ...marksFromValues]
  const mark = markBefore(marks, timeMs)
  if (mark === undefined) return undefined
  // Revision 0 stands for a backup whose revision is unknown. A note with `lines`, even none, is printed at once, so
  // the user sees it before the command asks for consent.
  if (mark.revision > 0) session.emit({ type: 'note', message: markText(mark, timeMs), lines: [] })
  warnOfClocks(session, marks, mark, timeMs)
  const isRestorable = baseFor(mark.revision, generation.backups, generation.journal.spans) !== undefined
  return {
    ...mark,
    gap: isRestorable && !mark.isExact ? await warnOfGap(session, generation, mark.revision) : undefined,
  }
}

/**
 * Warns if the journal lacks the revision after this one, although the journal or a backup has later ones. Returns a
 * description of the gap.
 */
export async function warnOfGap(
  { emit }: Emitting,
  generation: ClusterGeneration,
  revision: number,
): Promise<string | undefined> {
  const { backups, journal } = generation
  if (journal.segments.length === 0 || reachFrom(journal.spans, revision) > revision) return undefined
  const savedRevisions = [...journal.segments.map(({ after }) => after), ...backups.map((backup) => backup.revision)]
  const [to] = savedRevisions.filter((each) => each > revision).toSorted((a, b) => a - b)
  if (to === undefined) return undefined
  const from = revision + 1
  const times = timesText(timesAround(await readTimeMarks(generation, { from, to }), from, to)) ?? 'time unknown'
  const gap = `the journal's gap from revision ${from} to ${to} (${times})`
  emit({
    type: 'warning',
    code: 'journal-gap',
    message: `the last revision that is kept for this time is ${revision}, because of ${gap}${notAskedText(journal.notAsked)}`,
    next: [`to see what can be restored: ${suggest`backup list`}`],
  })
  return gap
}

/** Prints when a revision was written. Returns the last known time at which the cluster had no later one. */
export async function reportTimeOf(
  { emit }: Emitting,
  generation: ClusterGeneration,
  revision: number,
): Promise<number | undefined> {
  const marks = await readTimeMarks(generation, { from: revision, to: revision })
  const times = timesText(timesAround(marks, revision))
  if (times !== undefined) emit({ type: 'note', message: `revision ${revision} was written ${times}`, lines: [] })
  const { after } = timesAround(marks, revision + 1)
  return after === null ? undefined : Date.parse(after)
}

/**
 * The newest backup from which the journal leads to this revision without a gap. A backup of the revision itself needs
 * no journal. `backups` has the newest first, and `spans` are the ranges of revisions that the journal has.
 */
export function baseFor<Backup extends { revision: number }>(
  revision: number,
  backups: readonly Backup[],
  spans: readonly Span[],
): Backup | undefined {
  return backups.find((backup) => backup.revision <= revision && reachFrom(spans, backup.revision) >= revision)
}

/** Warns if a later time has a lower revision. Revisions never fall, so the clock of one of the hosts is wrong. */
function warnOfClocks({ emit }: Emitting, marks: readonly TimeMark[], chosen: TimeMark, askedMs: number): void {
  // Allow 5 s, because the time of a backup is an estimate.
  const afterMs = Math.max(askedMs, chosen.timeMs + 5000)
  const lower = marks.filter(({ timeMs, revision }) => timeMs > afterMs && revision > 0 && revision < chosen.revision)
  const [lowest] = lower.toSorted((a, b) => a.revision - b.revision)
  if (lowest === undefined) return
  emit({
    type: 'warning',
    code: 'clocks-differ',
    message: `revision ${chosen.revision} may be too late: by the clock of another host, the cluster had only revision ${lowest.revision} at ${timeText(lowest.timeMs)}`,
    next: [`give an earlier time, or an exact --revision, which ${suggest`keys log`} shows`],
  })
}
