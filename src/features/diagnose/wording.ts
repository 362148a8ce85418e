import { suggest } from '#base/suggest.ts'
import { timeText } from '#etcd/moment.ts'
import { countText, durationText } from '#ui/units.ts'
import type { Effects } from './model.ts'
import type { TimeSpan } from './spans.ts'

export function msText(ms: number): string {
  return ms < 1000 ? `${Math.ceil(ms)} ms` : durationText(ms)
}

export function percent(share: number): string {
  return `${Math.round(100 * share)} %`
}

export function numberText(number: number): string {
  return String(number < 10 ? Number(number.toFixed(1)) : Math.round(number)).replaceAll(/\B(?=(\d{3})+$)/g, ',')
}

export function amountOf(number: number, one: string, many = `${one}s`): string {
  return `${numberText(number)} ${numberText(number) === '1' ? one : many}`
}

export function listText(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}

export function clockText(timeMs: number): string {
  return timeText(timeMs).slice(11, 19)
}

/** The command that prints the logs from a minute before this time. Uses UTC, as the hosts may have other zones. */
export function logsCommand({ fromMs }: TimeSpan): string {
  return suggest`logs --since ${new Date(fromMs - 60_000).toISOString().slice(0, 19)}Z`
}

export function belowText(prefix: string | undefined): string {
  return prefix ? ` below ${prefix}` : ''
}

export function effectsText({ outageMs, elections, timeouts, slowRequests }: Effects): string {
  const counts = Object.entries({ election: elections, 'time-out': timeouts, 'slow request': slowRequests })
  const outage = outageMs > 0 ? [`an outage of ${msText(outageMs)}`] : []
  return listText([...outage, ...counts.flatMap(([name, count]) => (count > 0 ? [countText(count, name)] : []))])
}
