/** The age from which `status` and the alerts report the journal. A restart or a busy minute must not do that. */
export function allowedLagS(journalS: number): number {
  return Math.max(300, 3 * journalS)
}

/**
 * A watch that begins further back stalls the writes of its member. job/watch.sh has the same limit, and the reason.
 */
export const mostRevisionsBehind = 100_000
