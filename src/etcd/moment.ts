import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { dateOf, offsetMs, parseTime, type ClockTime } from '#base/written-time.ts'

/** A point in the past of a cluster, as the user has named it. */
export type Moment = TimeMoment | { kind: 'revision'; revision: number }

interface TimeMoment {
  kind: 'time'
  timeMs: number
}

interface WrittenMoment extends TimeMoment {
  /** The second occurrence of an ambiguous local time, in the hour that repeats at the end of summer time. */
  againMs?: number
}

/** etcd's history has no times. A mark says that the cluster had reached this revision by this time. */
export interface TimeMark {
  timeMs: number
  revision: number
}

/** Reads `--at` and `--revision`. Returns undefined if neither is given. */
export function momentOf(
  { at, revision }: { at?: string | undefined; revision?: string | undefined },
  nowMs = Date.now(),
): Moment | undefined {
  if (at !== undefined && revision !== undefined) throw usageError('give --at or --revision, not both')
  if (at !== undefined) return exactTime(at, '--at', nowMs)
  if (revision === undefined) return undefined
  if (/^[1-9]\d{0,14}$/.test(revision)) return { kind: 'revision', revision: Number(revision) }
  throw usageError(`--revision needs a whole number from 1, not ${JSON.stringify(revision.slice(0, 40))}`)
}

/** Reads a time that chooses data. It refuses an ambiguous one, because a guess could restore a state that is an hour off. */
export function exactTime(text: string, flag: string, nowMs: number): TimeMoment {
  const { timeMs, againMs } = pastTime(text, flag, nowMs)
  if (againMs === undefined) return { kind: 'time', timeMs }
  throw new DeployError({
    code: 'time-ambiguous',
    message: `the clocks showed the time of ${flag} twice, at the end of summer time`,
    next: [`for the first, write '${timeText(timeMs)}'`, `for the second, write '${timeText(againMs)}'`],
    exitCode: exitCode.usage,
  })
}

/** Reads a time or the name of a backup. Without a zone, the time is that of the controller. */
export function pastTime(text: string, flag: string, nowMs: number): WrittenMoment {
  const [timeMs, againMs] = timesOf(text.trim(), nowMs)
  if (timeMs === undefined || !(timeMs >= 0))
    throw usageError(
      `${flag} ${JSON.stringify(text.slice(0, 60))} is not a valid time`,
      `write it like 14:02, 'yesterday 23:50', '2026-03-01 14:02:30', '14:02 UTC', 2026-03-01T14:02:30+01:00, 'Mar 1 14:02' or '10m ago'`,
    )
  if (timeMs <= nowMs) return { kind: 'time', timeMs, ...(againMs !== undefined && againMs <= nowMs && { againMs }) }
  throw usageError(
    `${flag} names a time in the future: ${timeText(timeMs)}`,
    `it is now ${timeText(nowMs)}; for another day or zone, write it like '2026-03-01 14:02 UTC'`,
  )
}

/** Says which occurrence of an ambiguous local time is used. */
export function ambiguityWarnings({ timeMs, againMs }: WrittenMoment) {
  if (againMs === undefined) return []
  const message = `the clocks showed this time twice, at the end of summer time; the first is used: ${timeText(timeMs)}`
  const next = [`for the second, write '${timeText(againMs)}'`]
  return [{ type: 'warning', code: 'time-ambiguous', message, next } as const]
}

/** `2026-03-01 14:02:30 +01:00`, in the zone of the controller. `--at` accepts this form. */
export function timeText(timeMs: number): string {
  const offset = -new Date(timeMs).getTimezoneOffset()
  const local = new Date(timeMs + offset * 60_000).toISOString().replace(/T(.{8}).*/, ' $1')
  const amount = new Date(Math.abs(offset) * 60_000).toISOString().replace(/.*T(.{5}).*/, '$1')
  return `${local} ${offset === 0 ? 'UTC' : `${offset < 0 ? '-' : '+'}${amount}`}`
}

/**
 * The last revision that is known to be earlier than a time. `isExact`: a later mark shows that nothing has changed in
 * between.
 */
export function markBefore(marks: readonly TimeMark[], timeMs: number): (TimeMark & { isExact: boolean }) | undefined {
  let best: TimeMark | undefined
  for (const mark of marks)
    if (
      mark.timeMs <= timeMs &&
      (best === undefined || (mark.revision - best.revision || mark.timeMs - best.timeMs) > 0)
    )
      best = mark
  if (best === undefined) return undefined
  const { revision } = best
  const isExact = marks.some((mark) => mark.revision === revision && mark.timeMs >= timeMs)
  return { timeMs: best.timeMs, revision, isExact }
}

/** Says which revision stands for a time, and how much earlier it may be. */
export function markText(mark: TimeMark & { isExact: boolean }, timeMs: number): string {
  if (mark.isExact) return `${timeText(timeMs)} is revision ${mark.revision}`
  const earlier = spanText(timeMs - mark.timeMs)
  return `the last revision known before ${timeText(timeMs)} is ${mark.revision}, which may be up to ${earlier} earlier`
}

/** The times between which these revisions were written, as far as the marks show. RFC 3339. */
export function timesAround(marks: readonly TimeMark[], from: number, to = from): Times {
  let [afterMs, beforeMs] = [-Infinity, Infinity]
  for (const { revision, timeMs } of marks) {
    if (revision < from) afterMs = Math.max(afterMs, timeMs)
    if (revision >= to) beforeMs = Math.min(beforeMs, timeMs)
  }
  const timeOf = (timeMs: number): string | null => (Number.isFinite(timeMs) ? new Date(timeMs).toISOString() : null)
  return { after: timeOf(Math.min(afterMs, beforeMs)), before: timeOf(beforeMs) }
}

type Times = Record<'after' | 'before', string | null>

export function timesText({ after, before }: Times): string | undefined {
  const [first, last] = [after, before].map((time) => (time === null ? undefined : timeText(Date.parse(time))))
  if (first === undefined) return last === undefined ? undefined : `before ${last}`
  if (last === undefined) return `after ${first}`
  const [[day, time, zone], [lastDay, lastTime, lastZone]] = [first.split(' '), last.split(' ')]
  return day === lastDay && zone === lastZone ? `${day} ${time}–${lastTime} ${zone}` : `${first} to ${last}`
}

export function spanText(spanMs: number): string {
  const seconds = Math.ceil(spanMs / 1000)
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}

/** The job of a backup reads the clock just before it asks for the snapshot, and rounds it down. */
export const backupLagMs = 2000
const dayMs = 86_400_000

/** Returns each time at which the clocks showed this: none for an invalid text, and two at the end of summer time. */
function timesOf(text: string, nowMs: number): number[] {
  const ofBackup = text.replace(/^(.{10}T\d\d)-(\d\d)-(\d\dZ)(?:-[\w.-]+)?$/, '$1:$2:$3')
  if (ofBackup !== text)
    return timesOf(ofBackup, nowMs).map((timeMs) => Math.max(timeMs, Math.min(nowMs, timeMs + backupLagMs)))
  const time = parseTime(text, nowMs)
  if (time === undefined) return []
  if (time.kind === 'clock') return onCalendar(time, nowMs)
  return [time.kind === 'ago' ? Math.round(nowMs - time.agoMs) : time.timeMs]
}

/** Returns the times at which the clocks showed this: two at the end of summer time. */
export function onCalendar(time: ClockTime, nowMs: number): number[] {
  const clock = `${dateOf(time, nowMs)}T${time.time}`
  const clockMs = Date.parse(`${clock}Z`)
  const near = [...new Set([clockMs - dayMs, clockMs + dayMs].map((timeMs) => clockMs - offsetMs(time.zone, timeMs)))]
  const times = near.filter((timeMs) => timeMs + offsetMs(time.zone, timeMs) === clockMs)
  if (times.length > 0) return times.map((timeMs) => timeMs + time.fractionMs)
  const examples = near.toReversed().map((timeMs) => `'${timeText(timeMs)}'`)
  throw usageError(
    `the clocks have skipped ${clock.replace('T', ' ')}, at the change to summer time`,
    `give a time before or after the change, such as ${examples.join(' or ')}`,
  )
}
