import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { dateOf, offsetMs, parseTime, type ClockTime } from '#base/written-time.ts'

/** A point in the past of a cluster, as the user has named it. */
export type Moment = TimeMoment | { kind: 'revision'; revision: number }

interface TimeMoment {
  kind: 'time'
  timeMs: number
}

interface PossiblyAmbiguousTime extends TimeMoment {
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

/** Like `pastTime`, but refuses an ambiguous time. For options that select data, where a guess could be an hour off. */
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
export function pastTime(text: string, flag: string, nowMs: number): PossiblyAmbiguousTime {
  const [timeMs, againMs] = candidateTimes(text.trim(), nowMs)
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
export function ambiguityWarnings({ timeMs, againMs }: PossiblyAmbiguousTime) {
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
 * Returns the mark with the last revision that the cluster is known to have reached by a time. `isExact`: a later mark
 * has the same revision, so nothing was written in between.
 */
export function markBefore(marks: readonly TimeMark[], timeMs: number): (TimeMark & { isExact: boolean }) | undefined {
  let latest: TimeMark | undefined
  // Prefer the highest revision, and among equal revisions the latest time.
  for (const mark of marks)
    if (
      mark.timeMs <= timeMs &&
      (latest === undefined || (mark.revision - latest.revision || mark.timeMs - latest.timeMs) > 0)
    )
      latest = mark
  if (latest === undefined) return undefined
  const { revision } = latest
  const isExact = marks.some((mark) => mark.revision === revision && mark.timeMs >= timeMs)
  return { timeMs: latest.timeMs, revision, isExact }
}

/** Says which revision stands for a time, and how much earlier it may be. */
export function markText(mark: TimeMark & { isExact: boolean }, timeMs: number): string {
  if (mark.isExact) return `${timeText(timeMs)} is revision ${mark.revision}`
  const earlier = spanText(timeMs - mark.timeMs)
  return `using revision ${mark.revision}, the state at ${timeText(mark.timeMs)}; the cluster may have changed in the ${earlier} until the given time`
}

/**
 * Returns the times (RFC 3339) between which the revisions `from` to `to` were written: `after` is the last mark before
 * them, and `before` the first mark that includes them all. A time is null if there is no such mark.
 */
export function timesAround(marks: readonly TimeMark[], from: number, to = from): Times {
  let afterMs = -Infinity
  let beforeMs = Infinity
  for (const { revision, timeMs } of marks) {
    if (revision < from) afterMs = Math.max(afterMs, timeMs)
    if (revision >= to) beforeMs = Math.min(beforeMs, timeMs)
  }
  const timeOf = (timeMs: number): string | null => (Number.isFinite(timeMs) ? new Date(timeMs).toISOString() : null)
  return { after: timeOf(Math.min(afterMs, beforeMs)), before: timeOf(beforeMs) }
}

type Times = Record<'after' | 'before', string | null>

/** Formats the result of `timesAround`. The day and the zone appear only once if both times share them. */
export function timesText({ after, before }: Times): string | undefined {
  const [first, last] = [after, before].map((time) => (time === null ? undefined : timeText(Date.parse(time))))
  if (first === undefined) return last === undefined ? undefined : `before ${last}`
  if (last === undefined) return `after ${first}`
  const [day, time, zone] = first.split(' ')
  const [lastDay, lastTime, lastZone] = last.split(' ')
  return day === lastDay && zone === lastZone ? `${day} ${time}–${lastTime} ${zone}` : `${first} to ${last}`
}

/** Formats a duration, rounded up: `90 s`, `45 min`, `3 h 20 min`. */
export function spanText(spanMs: number): string {
  const seconds = Math.ceil(spanMs / 1000)
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}

/**
 * How much later than the time in its name a backup may have been taken: the job reads the clock just before it
 * requests the snapshot, and rounds the time down.
 */
export const backupLagMs = 2000
const dayMs = 86_400_000

/** Returns the instants that a text can mean: none if it is invalid, and two if it is ambiguous. */
function candidateTimes(text: string, nowMs: number): number[] {
  // The name of a backup, such as `2026-03-01T14-02-30Z`, stands for the latest time at which it may have been taken.
  const backupTime = text.replace(/^(.{10}T\d\d)-(\d\d)-(\d\dZ)(?:-[\w.-]+)?$/, '$1:$2:$3')
  if (backupTime !== text)
    return candidateTimes(backupTime, nowMs).map((timeMs) => Math.max(timeMs, Math.min(nowMs, timeMs + backupLagMs)))
  const time = parseTime(text, nowMs)
  if (time === undefined) return []
  if (time.kind === 'clock') return onCalendar(time, nowMs)
  return [time.kind === 'ago' ? Math.round(nowMs - time.agoMs) : time.timeMs]
}

/**
 * Converts a time on the clocks of a zone to instants: one, or two in the hour that repeats at the end of summer time.
 */
export function onCalendar(time: ClockTime, nowMs: number): number[] {
  const clock = `${dateOf(time, nowMs)}T${time.time}`
  const clockMs = Date.parse(`${clock}Z`)
  // Try the zone's offsets of the day before and the day after. Around a change of the clocks, both or neither may fit.
  const candidates = [
    ...new Set([clockMs - dayMs, clockMs + dayMs].map((timeMs) => clockMs - offsetMs(time.zone, timeMs))),
  ]
  const times = candidates.filter((timeMs) => timeMs + offsetMs(time.zone, timeMs) === clockMs)
  if (times.length > 0) return times.map((timeMs) => timeMs + time.fractionMs)
  const examples = candidates.toReversed().map((timeMs) => `'${timeText(timeMs)}'`)
  throw usageError(
    `the clocks have skipped ${clock.replace('T', ' ')}, at the change to summer time`,
    `give a time before or after the change, such as ${examples.join(' or ')}`,
  )
}
