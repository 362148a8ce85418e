import { durationMs } from './duration.ts'

/**
 * A time as the user has written it. A relative or local time is not converted to an instant yet, because the command
 * `logs` applies the clock and the zone of each host.
 */
export type WrittenTime = { kind: 'ago'; agoMs: number } | { kind: 'instant'; timeMs: number } | ClockTime

export interface ClockTime {
  kind: 'clock'
  /** `2026-03-01`, `today` or `yesterday`. */
  day: string
  /** `14:02:00` */
  time: string
  fractionMs: number
  /** Minutes east of UTC, or a name such as `Europe/Berlin`. Absent for local time. */
  zone?: number | string
}

/**
 * Parses a time on the command line, such as `10m ago`, `@1772373720`, `yesterday 14:02` or `Mar 1 14:02 CET`. Returns
 * undefined if the text is invalid. `nowMs` supplies a missing year.
 */
export function parseTime(written: string, nowMs: number): WrittenTime | undefined {
  if (written.trim().length > 100) return undefined
  const text = written.trim().replaceAll(/\s+/g, ' ')
  if (/^now$/i.test(text)) return { kind: 'ago', agoMs: 0 }
  if (/^@\d{1,11}(\.\d+)?$/.test(text)) return { kind: 'instant', timeMs: Math.round(Number(text.slice(1)) * 1000) }
  // `10m ago`, `-10m` and `10m` mean the same. Lower case makes `10M ago` minutes, which `durationMs` would refuse.
  const span = / ago$/i.test(text) ? text.slice(0, -' ago'.length).toLowerCase() : text.replace(/^-/, '')
  // `durationMs` accepts a bare 0, which is no time.
  const agoMs = span === '0' ? undefined : durationMs(span)
  return agoMs === undefined ? clockTime(text, nowMs) : { kind: 'ago', agoMs }
}

/** Returns the offset of a zone at a moment, in milliseconds. Without a zone, it is that of the controller. */
export function offsetMs(zone: ClockTime['zone'], timeMs: number): number {
  if (typeof zone !== 'string') return 60_000 * (zone ?? -new Date(timeMs).getTimezoneOffset())
  const text = new Intl.DateTimeFormat('en', { timeZone: zone, timeZoneName: 'longOffset' }).format(timeMs)
  return 60_000 * (offsetMinutes(/[+-]\d\d:\d\d/.exec(text)?.[0] ?? '+00') ?? 0)
}

/** Returns the date as `2026-03-01`. */
export function dateOf({ day, zone }: Pick<ClockTime, 'day' | 'zone'>, nowMs: number): string {
  const backMs = { today: 0, yesterday: 86_400_000 }[day]
  return backMs === undefined ? day : new Date(nowMs + offsetMs(zone, nowMs) - backMs).toISOString().slice(0, 10)
}

const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ')
const months = 'january february march april may june july august september october november december'.split(' ')

const calendar =
  /^(?<day>\d{4}-\d\d-\d\d|today|yesterday)?(?:(?:^|[T ])(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?)? ?(?<zone>[a-z+-].*)?$/i

function clockTime(text: string, nowMs: number): ClockTime | undefined {
  const [, word = '', rest = ''] = /^([a-z]+),? (.+)$/i.exec(text) ?? []
  const weekday = indexIn(weekdays, word)
  const standard = withStandardDate(weekday === -1 ? text : rest, nowMs)
  const {
    day,
    hour,
    minute = '00',
    second = '00',
    fraction = '0',
    zone: zoneText,
  } = calendar.exec(standard)?.groups ?? {}
  if ((day === undefined && hour === undefined) || isRange(standard, nowMs)) return undefined
  const zone = zoneText === undefined ? undefined : zoneOf(zoneText)
  if (zoneText !== undefined && zone === undefined) return undefined
  const clock: ClockTime = {
    kind: 'clock',
    day: day?.toLowerCase() ?? 'today',
    time: `${(hour ?? '').padStart(2, '0')}:${minute}:${second}`,
    fractionMs: Math.floor(Number(`0.${fraction}`) * 1000),
    ...(zone !== undefined && { zone }),
  }
  const iso = `${dateOf(clock, nowMs)}T${clock.time}`
  const date = new Date(`${iso}Z`)
  // `Date` turns 30 February into a day of March.
  if (Number.isNaN(date.getTime()) || !date.toISOString().startsWith(iso)) return undefined
  // If the text names a weekday, it must match the date.
  return weekday === -1 || weekday === date.getUTCDay() ? clock : undefined
}

/** Rewrites the dates of file names, syslog, `date`, openssl and mail to `2026-03-01 14:02`. */
function withStandardDate(text: string, nowMs: number): string {
  const named = /^(?:(?<month>[a-z]+) (?<day>\d\d?)|(?<day>\d\d?) (?<month>[a-z]+)),?(?<rest> .*)?$/i.exec(text)?.groups
  const month = indexIn(months, named?.['month'] ?? '')
  if (named === undefined || month === -1) return withStandardSeparators(text)
  const { day = '', rest = '' } = named
  const now = new Date(nowMs)
  const yearIn = / (\d{4}),?(?= |$)/
  // Without a year, a month that is still to come means last year.
  const year = yearIn.exec(rest)?.[1] ?? now.getFullYear() - (month > now.getMonth() ? 1 : 0)
  return `${year}-${String(month + 1).padStart(2, '0')}-${day.padStart(2, '0')}${rest.replace(yearIn, '')}`
}

function withStandardSeparators(text: string): string {
  const dashed = text.replace(/^(\d{4})\/(\d\d)\/(\d\d)/, '$1-$2-$3')
  // A hyphen directly after the date separates the time. It is not the sign of a zone.
  const [, date, rest = ''] = /^(\d{4}-\d\d-\d\d)[-_](.*)$/.exec(dashed) ?? []
  if (date === undefined) return dashed
  return `${date}T${rest.replace(/^(\d\d)-?(\d\d)-?(\d\d)/, '$1:$2:$3').replace(/^(\d\d)-?(\d\d)/, '$1:$2')}`
}

/**
 * Whether text such as `02:50-03:30` is a period, and not the time 02:50 in the zone -03:30. It is a period if the
 * second part is later than the first, unless it is the offset of this machine's zone.
 */
function isRange(text: string, nowMs: number): boolean {
  const [, from = '', to] = /^(\d\d?:\d\d)-(\d\d:\d\d)$/.exec(text) ?? []
  if (to === undefined || to <= from.padStart(5, '0')) return false
  return offsetMinutes(`-${to}`) !== offsetMs(undefined, nowMs) / 60_000
}

/** Hours east of UTC. CST, IST and BST are missing, because each names several zones. */
// oxfmt-ignore
const abbreviations = new Map(Object.entries({
  Z: 0, UTC: 0, GMT: 0, WET: 0, WEST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3, MSK: 3, JST: 9, KST: 9, AEST: 10, AEDT: 11,
  EST: -5, EDT: -4, MST: -7, MDT: -6, PST: -8, PDT: -7,
}))

function zoneOf(text: string): ClockTime['zone'] {
  const hours = abbreviations.get(text.toUpperCase())
  if (hours !== undefined) return 60 * hours
  // Go prints the abbreviation after the offset.
  if (!text.includes('/')) return offsetMinutes(text.replace(/ [A-Z]{3,5}$/, ''))
  try {
    return new Intl.DateTimeFormat('en', { timeZone: text }).resolvedOptions().timeZone
  } catch {
    return undefined
  }
}

/** Returns undefined for an offset that no place has: the digits then mean something else. */
function offsetMinutes(text: string): number | undefined {
  const [, sign, hours, minutes = 0] = /^([+-])(\d\d):?([0-5]\d)?$/.exec(text) ?? []
  const offset = Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes))
  return offset >= -12 * 60 && offset <= 14 * 60 ? offset : undefined
}

function indexIn(names: readonly string[], word: string): number {
  return names.findIndex((name) => [name, name.slice(0, 3)].includes(word.toLowerCase()))
}
