import { usageError } from '../base/errors.ts'

/** A point in the past of a cluster, as the user has named it. */
export type Moment = { kind: 'time'; timeMs: number } | { kind: 'revision'; revision: number }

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
  if (at !== undefined) return { kind: 'time', timeMs: pastTime(at, '--at', nowMs) }
  if (revision === undefined) return undefined
  if (/^[1-9]\d{0,14}$/.test(revision)) return { kind: 'revision', revision: Number(revision) }
  throw usageError(`--revision needs a whole number from 1, not ${JSON.stringify(revision.slice(0, 40))}`)
}

/** Reads a date, a time of today, both, or `10m ago`. Without a zone, the time is that of the controller. */
export function pastTime(text: string, flag: string, nowMs: number): number {
  const timeMs = text.length > 60 ? undefined : (ago(text.trim(), nowMs) ?? onCalendar(text.trim(), nowMs))
  if (timeMs === undefined || !(timeMs >= 0))
    throw usageError(
      `${flag} ${JSON.stringify(text.slice(0, 60))} is not a valid time`,
      `write it like 14:02, '2026-03-01 14:02:30', '14:02 UTC', 2026-03-01T14:02:30+01:00 or '10m ago'`,
    )
  if (timeMs <= nowMs) return timeMs
  throw usageError(
    `${flag} names a time in the future: ${timeText(timeMs)}`,
    `it is now ${timeText(nowMs)}; for another day or zone, write it like '2026-03-01 14:02 UTC'`,
  )
}

/** `2026-03-01 14:02:30 +01:00`, in the zone of the controller. `--at` accepts this form. */
export function timeText(timeMs: number): string {
  const offset = -new Date(timeMs).getTimezoneOffset()
  const local = new Date(timeMs + offset * 60_000).toISOString().replace(/T(.{8}).*/, ' $1')
  const amount = new Date(Math.abs(offset) * 60_000).toISOString().replace(/.*T(.{5}).*/, '$1')
  return `${local} ${offset === 0 ? 'UTC' : `${offset < 0 ? '-' : '+'}${amount}`}`
}

/** The last revision that is known to be earlier than a time. `isExact`: a later mark shows that nothing has changed in between. */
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

function spanText(spanMs: number): string {
  const seconds = Math.ceil(spanMs / 1000)
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}

const unitsMs: readonly [RegExp, number][] = [
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(m|mins?|minutes?)$/i, 60_000],
  [/^(h|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000],
]

function ago(text: string, nowMs: number): number | undefined {
  const amounts = /^((?:\d+(?:\.\d+)? ?[a-z]+ ?)+) ago$/i.exec(text)?.[1]
  if (amounts === undefined) return undefined
  let timeMs = nowMs
  for (const [, amount, unit = ''] of amounts.matchAll(/([\d.]+) ?([a-z]+)/gi))
    timeMs -= Number(amount) * (unitsMs.find(([pattern]) => pattern.test(unit))?.[1] ?? Number.NaN)
  return Math.round(timeMs)
}

const calendar =
  /^(?<date>\d{4}-\d\d-\d\d)?(?:(?:^|[T ])(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?<fraction>\.\d+)?)?)? ?(?:(?<utc>Z|UTC)|(?<sign>[+-])(?<hours>[01]\d):?(?<minutes>[0-5]\d)?)?$/i

function onCalendar(text: string, nowMs: number): number | undefined {
  const { date, hour, minute = '00', second = '00', fraction = '', ...zone } = calendar.exec(text)?.groups ?? {}
  if (date === undefined && hour === undefined) return undefined
  const givenOffset = Number(`${zone['sign']}1`) * (Number(zone['hours']) * 60 + Number(zone['minutes'] ?? 0))
  const offset = zone['utc'] === undefined ? givenOffset : 0
  const clockAt = (timeMs: number): string => {
    const minutes = Number.isNaN(offset) ? -new Date(timeMs).getTimezoneOffset() : offset
    return new Date(timeMs + minutes * 60_000).toISOString()
  }
  const clock = `${date ?? clockAt(nowMs).replace(/T.*/, '')}T${(hour ?? '').padStart(2, '0')}:${minute}:${second}`
  const timeMs = Number.isNaN(offset) ? Date.parse(clock) : Date.parse(`${clock}Z`) - offset * 60_000
  // `Date` turns 30 February into a day of March, and moves a time that the change to summer time has skipped.
  if (Number.isNaN(timeMs) || !clockAt(timeMs).startsWith(clock)) return undefined
  return timeMs + Math.floor(Number(`0${fraction}`) * 1000)
}
