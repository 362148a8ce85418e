/**
 * The age from which `status` and the alerts report that the journal lags. A restart or a busy minute stays below it.
 */
export function allowedLagS(journalS: number): number {
  return Math.max(300, 3 * journalS)
}

/**
 * A watch that begins further back stalls the writes of its member. job/watch.sh has the same limit, and the reason.
 */
export const mostRevisionsBehind = 100_000
