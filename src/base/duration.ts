type Unit = 'ns' | 'us' | 'µs' | 'ms' | 's' | 'm' | 'h' | 'd' | 'w'
/** A duration with its units: `100ms`, `30s`, `1h30m`, `7d`. */
export type Duration = `${number}${Unit}` | `${number}${Unit}${number}${Unit}`

/**
 * Converts a duration of the inventory, the command line or etcd to milliseconds: `1h30m`, `7d`, `1.5 hours`. Returns
 * undefined if the text is invalid or negative.
 */
export function durationMs(text: string): number | undefined {
  const trimmed = text.trim()
  if (trimmed === '0') return 0
  let ns = 0
  let matchedLength = 0
  for (const [part, amount, word = ''] of trimmed.matchAll(/(\d+(?:\.\d*)?|\.\d+)\s*(\p{L}+)\s*/guy)) {
    // systemd reads `M` as months, and other programs as minutes.
    const unitNs = word === 'M' ? undefined : units.find(([names]) => names.test(word))?.[1]
    ns += Math.round(Number(amount) * (unitNs ?? NaN))
    matchedLength += part.length
  }
  // An unknown unit has made `ns` NaN, which fails the last comparison.
  return matchedLength > 0 && matchedLength === trimmed.length && ns <= longestNs ? ns / 1e6 : undefined
}

/** Returns undefined if the text is no duration, or has a fraction of a second. */
export function parseSeconds(text: string): number | undefined {
  const seconds = (durationMs(text) ?? NaN) / 1000
  return Number.isInteger(seconds) ? seconds : undefined
}

/** Formats a duration for etcd, in the largest unit that divides it. Go has no unit above hours. */
export function goDuration(ms: number): string {
  const [unit, unitMs] = Object.entries(goUnitsMs).find(([, each]) => ms % each === 0) ?? ['ms', 1]
  return `${(ms / unitMs).toFixed(6).replace(/\.?0+$/, '')}${unit}`
}

const goUnitsMs = { h: 3_600_000, m: 60_000, s: 1000 }
const dayNs = 86_400e9

/** Months and years have their average length, as in systemd. */
const units: readonly [names: RegExp, ns: number][] = [
  [/^(ns|nsec)$/i, 1],
  [/^([uµμ]s|usec)$/i, 1e3],
  [/^(ms|msecs?|milliseconds?)$/i, 1e6],
  [/^(s|secs?|seconds?)$/i, 1e9],
  [/^(m|mins?|minutes?)$/i, 60e9],
  [/^(h|hrs?|hours?)$/i, 3600e9],
  [/^(d|days?)$/i, dayNs],
  [/^(w|weeks?)$/i, 7 * dayNs],
  [/^months?$/i, (365.25 / 12) * dayNs],
  [/^(y|years?)$/i, 365.25 * dayNs],
]

/** Go counts nanoseconds in an int64. This is the largest JavaScript number that fits. */
const longestNs = 2 ** 63 - 1024
