/** The first report of some work, from which its speed is computed. */
export interface Since {
  sinceMs: number
  sinceDone: number
}

interface Amount {
  done?: number | undefined
  total?: number | undefined
}

/**
 * Returns the start from which to measure the speed. A step can count several parts one after the other, so the start
 * is reset when the total changes or the count falls.
 */
export function sinceOf(before: (Since & Amount) | undefined, { done, total }: Amount, nowMs: number): Since {
  const isSamePart =
    before !== undefined &&
    (done === undefined || (before.done !== undefined && done >= before.done && total === before.total))
  return isSamePart
    ? { sinceMs: before.sinceMs, sinceDone: before.sinceDone }
    : { sinceMs: nowMs, sinceDone: done ?? 0 }
}

/** Returns undefined if the time is unknown, or less than a second. */
export function estimatedMsLeft(
  { done, total, sinceMs, sinceDone }: Since & Amount,
  nowMs: number,
): number | undefined {
  const elapsedMs = nowMs - sinceMs
  // The speed in the first half second is not reliable.
  if (done === undefined || total === undefined || elapsedMs < 500 || done <= sinceDone) return undefined
  // Work may begin with a few bytes and a pause, which would predict hours.
  if (done - sinceDone < total / 1000 && elapsedMs < 30_000) return undefined
  const remainingMs = ((total - done) / (done - sinceDone)) * elapsedMs
  return remainingMs < 1000 ? undefined : remainingMs
}
