import { durationMs } from '#etcd/settings/units.ts'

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

/** Converts `'30m'`, `'6h'` or `'7d'` to seconds. */
export function intervalS(text: string): number | undefined {
  const [, count = '', unit = ''] = /^(\d{1,5})([mhd])$/.exec(text) ?? []
  const seconds = { m: 60, h: 3600, d: 86_400 }[unit]
  return seconds === undefined ? undefined : Number(count) * seconds
}
