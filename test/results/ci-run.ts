import { run } from '../lab/process.ts'

/** Returns a number that grows by one with each run of CI: `CI_RUN`, or else what the history of the clone shows. */
export async function ciRunNumber(): Promise<number> {
  const given = process.env['CI_RUN'] ?? ''
  if (/^\d+$/.test(given)) return Number(given)
  const { stdout } = await run('git', ['log', '--first-parent', '--reverse', '--format=%ct'])
  return runsBetween(stdout.trim().split('\n').map(Number))
}

/**
 * Counts the pauses between commits in which CI had time for a whole run. The number of commits would not do: a run
 * tests many at once, so the shards would be drawn by chance.
 */
export function runsBetween(commitTimesS: readonly number[]): number {
  return commitTimesS.filter((time, index) => time - (commitTimesS[index - 1] ?? time) >= runS).length
}

const runS = 70 * 60
