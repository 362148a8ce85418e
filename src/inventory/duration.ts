import { durationMs } from '#base/duration.ts'
import { quoted } from './network/address.ts'

/** Converts `90_000`, `'90s'` or `'1m30s'` to milliseconds. Returns undefined for anything else. */
export function timeoutMs(value: number | string): number | undefined {
  return typeof value === 'number' ? value : durationMs(value)
}

const longestMs = 24 * 3_600_000

export function timeoutProblem(value: number | string): string | undefined {
  const ms = timeoutMs(value)
  if (ms === undefined)
    return `${JSON.stringify(value)} is not a duration: write milliseconds as a number, or units as in '90s', '1m30s'`
  return ms >= 1 && ms <= longestMs ? undefined : `${JSON.stringify(value)} is not a valid timeout: 1ms to 24h`
}

/** Checks a duration in whole seconds. The limits are durations too. */
export function intervalProblem(text: string, min: string, max: string): string | undefined {
  const [ms, minMs = 0, maxMs = 0] = [text, min, max].map(durationMs)
  if (ms === undefined)
    return `${quoted(text)} is not a duration: write numbers with units, as in '30m', '1h30m' or '7d'`
  if (ms < minMs || ms > maxMs) return `${quoted(text)} is not between ${min} and ${max}`
  return ms % 1000 === 0 ? undefined : `${quoted(text)} is not a whole number of seconds`
}
