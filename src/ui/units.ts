/** Formats bytes in binary units, such as `12.3 MiB`, because etcd's quota uses them. */
export function bytesText(bytes: number): string {
  const steps = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB']
  const step = Math.min(steps.length - 1, Math.max(0, Math.floor(Math.log2(Math.max(1, bytes)) / 10)))
  const value = bytes / 1024 ** step
  return `${step === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${steps[step]}`
}

/** Formats a duration like `0.8 s`, `42 s`, `3 min 5 s` or `2 h 4 min`. */
export function durationText(durationMs: number): string {
  // From 9950 ms on, one decimal would round to `10.0 s`.
  if (durationMs < 9950) return `${(durationMs / 1000).toFixed(1)} s`
  const seconds = Math.round(durationMs / 1000)
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}

/** Formats the age of something old in its largest unit: `5 minutes`, `3 hours`, `12 days`. */
export function ageText(seconds: number): string {
  const minutes = Math.floor(seconds / 60)
  if (minutes === 0) return countText(Math.floor(seconds), 'second')
  if (minutes < 120) return countText(minutes, 'minute')
  const hours = Math.floor(minutes / 60)
  return hours < 48 ? countText(hours, 'hour') : countText(Math.floor(hours / 24), 'day')
}

/** Formats a time for a table, rounded down to one unit: `45s`, `12m`, `5h`, `3d`. */
export function shortTimeText(seconds: number): string {
  if (seconds < 60) return `${Math.floor(seconds)}s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`
  return seconds < 2 * 86_400 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`
}

/** Formats the time until the first of these certificates expires, for a table. All times are in RFC 3339. */
export function validityText(notAfter: readonly string[], now: string): string {
  const remainingMs = Math.min(...notAfter.map((time) => Date.parse(time))) - Date.parse(now)
  return remainingMs < 0 ? 'expired' : shortTimeText(remainingMs / 1000)
}

/** Completes a sentence about a certificate. Within a day of its end, the date alone would say too little. */
export function expiryText(daysLeft: number, notAfter: string): string {
  const end = daysLeft === 0 || daysLeft === -1 ? `${notAfter.slice(0, 19)}Z` : notAfter.slice(0, 10)
  if (daysLeft < 0) return `has expired (${end})`
  return `expires in ${daysLeft === 0 ? 'less than a day' : countText(daysLeft, 'day')} (${end})`
}

/** Formats the duration of something that is still running, in whole seconds. */
export function secondsText(durationMs: number): string {
  return durationMs < 9950 ? `${Math.round(durationMs / 1000)} s` : durationText(durationMs)
}

/** Formats progress like `12.3 of 61.0 MiB`. */
export function amountText(done: number, total: number | undefined): string {
  if (total === undefined) return bytesText(done)
  const totalText = bytesText(total)
  const part = bytesText(done)
  const unit = totalText.split(' ')[1] ?? ''
  return part.endsWith(` ${unit}`) ? `${part.slice(0, -unit.length - 1)} of ${totalText}` : `${part} of ${totalText}`
}

export function countText(count: number, one: string): string {
  return `${count} ${count === 1 ? one : `${one}s`}`
}
