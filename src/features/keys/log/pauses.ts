// Finds the pauses that separate one action from the next.
import type { TimeMark } from '#etcd/moment.ts'
import type { IsPause } from '../kubernetes/actions.ts'
import {
  minKeysOfLargeChange,
  maxGapInBurst,
  splitAt,
  mergedChange,
  topicOf,
  withBursts,
  type KeyChange,
} from './changes.ts'

/** No program waits this long between the deletions of one command. */
const pauseMs = 5000

/** Finds pauses from the known times of revisions. */
export function pausesByTime(marks: readonly TimeMark[]): IsPause {
  const sorted = marks.toSorted((a, b) => a.revision - b.revision || a.timeMs - b.timeMs)
  const revisions = sorted.map(({ revision }) => revision)
  return (from, to) => {
    const first = sorted[countBelow(revisions, from)]
    const last = sorted[countBelow(revisions, to) - 1]
    return first !== undefined && last !== undefined && first.revision < to && last.timeMs - first.timeMs > pauseMs
  }
}

/**
 * Guesses pauses if no times are known. A tick is a revision at which some key was written for the second time since
 * the previous tick. Clients renew such keys periodically, so ticks show that time has passed. See
 * `ChangeCollector.ticks`.
 */
export function pausesByTicks(ticks: readonly number[]): IsPause {
  return (from, to) => to - from > maxGapInBurst || ticksBetween(ticks, from, to) > 2
}

/** Joins the deletions of programs other than Kubernetes into actions. Ticks take the place of a clock. */
export function joinDeletions(
  deletions: readonly KeyChange[],
  ticks: readonly number[],
  isPause: IsPause,
): KeyChange[] {
  // Take each top directory for one program.
  const programs = Map.groupBy(deletions, ({ common }) => common.slice(0, common.indexOf('/', 1) + 1))
  return [...programs.values()]
    .flatMap((programDeletions) =>
      splitAt(
        programDeletions,
        (previous, next) => next.from - previous.to > maxGapInBurst || isPause(previous.to, next.from),
      ),
    )
    .flatMap((run) => {
      const nearTicks = ticksBetween(ticks, (run[0]?.from ?? 0) - maxGapInBurst, (run.at(-1)?.to ?? 0) + maxGapInBurst)
      // Without ticks, days may lie between two revisions, so join only a burst in one directory.
      if (nearTicks < 3) return withBursts(run, 0)
      return splitAtTicks(run, ticks).flatMap((part) => (part[0] === undefined ? [] : mergedChange(part[0], part)))
    })
    .toSorted((a, b) => a.from - b.from)
}

/** Splits a run where unusually many ticks lie between two deletions, or where a key is deleted a second time. */
function splitAtTicks(run: readonly KeyChange[], ticks: readonly number[]): KeyChange[][] {
  const gaps = run.slice(1).map(({ from }, index) => ticksBetween(ticks, run[index]?.to ?? 0, from))
  const medianTicks = run.length < minKeysOfLargeChange ? 0 : (gaps.toSorted((a, b) => a - b)[gaps.length >> 1] ?? 0)
  const topics = new Set<string>()
  const keys = new Set<string>()
  return splitAt(run, (previous, next) => {
    topics.add(topicOf(previous.common, 0))
    if (previous.count === 1) keys.add(previous.common)
    // A tick may fall into any burst, but hardly just where the burst moves to another directory. So be stricter there.
    const maxTicks = topics.has(topicOf(next.common, 0)) ? Math.max(2, 10 * medianTicks) : 4 * medianTicks
    const isBreak = ticksBetween(ticks, previous.to, next.from) > maxTicks || keys.has(next.common)
    if (isBreak) for (const seen of [topics, keys]) seen.clear()
    return isBreak
  })
}

function ticksBetween(ticks: readonly number[], from: number, to: number): number {
  return countBelow(ticks, to) - countBelow(ticks, from)
}

function countBelow(sorted: readonly number[], limit: number): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((sorted[middle] ?? Infinity) < limit) low = middle + 1
    else high = middle
  }
  return low
}
