export const dayS = 86_400

const units = { d: dayS, h: 3600, m: 60, s: 1 }

export function intervalText(seconds: number): string {
  const [unit, size] = Object.entries(units).find(([, each]) => seconds % each === 0) ?? ['s', 1]
  return `${seconds / size}${unit}`
}

/** Each of these divides the next larger unit, so that cron and systemd keep it exactly. */
export const intervals = [
  10,
  20,
  30,
  ...[1, 2, 5, 10, 15, 30].map((minutes) => minutes * units.m),
  ...[1, 2, 3, 4, 6, 12, 24].map((hours) => hours * units.h),
]

/**
 * Returns the interval for certificates with this lifetime. A renewal is due when a third of it remains, and `status`
 * warns when a quarter remains: two runs fit in between, and eight before the expiry.
 */
export function intervalFor(lifetimeS: number | null): number {
  return intervals.findLast((each) => each <= (lifetimeS ?? Infinity) / 24) ?? 10
}

/** Whether the interval is so long that a single failed run could let the certificates expire. */
export function isTooSlow(everyS: number, lifetimeS: number | null): boolean {
  return lifetimeS !== null && everyS > lifetimeS / 6
}

/**
 * Returns the time limit of a run, because a run that hangs may hold the lock. The limit must allow minutes for a
 * defragmentation, and a renewal has only eight intervals before the certificate expires.
 */
export function longestRunS(everyS: number): number {
  return Math.min(4 * units.h, Math.max(10 * units.m, 2 * everyS))
}

/** One run may be missed or late. The minute is for the run itself. */
export function overdueAfterS(everyS: number): number {
  return 2 * everyS + 60
}
