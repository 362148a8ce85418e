import { suggest } from '#base/suggest.ts'
import { markBefore, markText, timesAround, timesText, timeText, type Moment, type TimeMark } from '#etcd/moment.ts'
import { notAskedText, reachFrom, type Span } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { markOfBackup } from './backups/choose-backup.ts'
import type { Era } from './eras.ts'

type Emitting = Pick<Session, 'emit'>

/** Reads the marks of all backups, and those of the journal around a time or some revisions. */
export async function marksOf({ backups, journal }: Era, near: { timeMs: number } | Span): Promise<TimeMark[]> {
  return [...backups.filter(({ isFutureDated }) => !isFutureDated).map(markOfBackup), ...(await journal.marks(near))]
}

/**
 * Finds the last revision that is known to be earlier than a time, and prints how certain it is. `ofValues`: further
 * marks, from times in the values of keys.
 */
export async function markAt(
  session: Emitting,
  era: Era,
  moment: Extract<Moment, { kind: 'time' }>,
  ofValues: readonly TimeMark[] = [],
): Promise<(TimeMark & { isExact: boolean; gap: string | undefined }) | undefined> {
  const { timeMs } = moment
  const marks = [...(await marksOf(era, moment)), ...ofValues]
  const mark = markBefore(marks, timeMs)
  if (mark === undefined) return undefined
  // With `lines`, the note stays on the screen during the question.
  if (mark.revision > 0) session.emit({ type: 'note', message: markText(mark, timeMs), lines: [] })
  warnOfClocks(session, marks, mark, timeMs)
  const isKept = baseFor(mark.revision, era.backups, era.journal.spans) !== undefined
  return { ...mark, gap: isKept && !mark.isExact ? await warnOfGap(session, era, mark.revision) : undefined }
}

/**
 * Warns if the journal lacks the revision after this one, although the cluster has saved later ones. Returns the gap.
 */
export async function warnOfGap({ emit }: Emitting, era: Era, revision: number): Promise<string | undefined> {
  const { backups, journal } = era
  if (journal.segments.length === 0 || reachFrom(journal.spans, revision) > revision) return undefined
  const later = [...journal.segments.map(({ after }) => after), ...backups.map((backup) => backup.revision)]
  const [to] = later.filter((each) => each > revision).toSorted((a, b) => a - b)
  if (to === undefined) return undefined
  const from = revision + 1
  const times = timesText(timesAround(await marksOf(era, { from, to }), from, to)) ?? 'time unknown'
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
export async function reportTimeOf({ emit }: Emitting, era: Era, revision: number): Promise<number | undefined> {
  const marks = await marksOf(era, { from: revision, to: revision })
  const times = timesText(timesAround(marks, revision))
  if (times !== undefined) emit({ type: 'note', message: `revision ${revision} was written ${times}`, lines: [] })
  const { after } = timesAround(marks, revision + 1)
  return after === null ? undefined : Date.parse(after)
}

/**
 * The newest backup from which the journal leads to this revision without a gap. A backup of the revision itself needs
 * no journal.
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
  // The time of a backup is an estimate.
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
