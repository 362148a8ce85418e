import type { DiskHistograms, Histogram } from '#etcd/metrics.ts'

/** etcd's limits for the 99th percentile: `fsync` saves its log before each answer, `commit` saves its database. */
export const limitsMs = { fsync: 10, commit: 25 } as const

export type DiskOperation = keyof typeof limitsMs

/** The operations whose 99th percentile is above etcd's limit. */
export function slowOperations(disk: DiskHistograms): DiskOperation[] {
  return (['fsync', 'commit'] as const).filter((operation) => isSlow(disk[operation], limitsMs[operation]))
}

/**
 * At least five operations must be slow, because in a small sample one outlier is the 99th percentile. A stalled disk
 * counts too, as it does not even finish five.
 */
function isSlow(histogram: Histogram, limitMs: number): boolean {
  const fast = histogram.buckets.findLast(([edgeMs]) => edgeMs <= limitMs)?.[1] ?? 0
  // The average operation takes more than a second.
  const isStalled = histogram.sumMs > 1000 * histogramCount(histogram)
  return (p99Ms(histogram) ?? 0) > limitMs && (histogramCount(histogram) - fast >= 5 || isStalled)
}

export function histogramCount({ buckets }: Histogram): number {
  return buckets.at(-1)?.[1] ?? 0
}

/** Interpolates within a bucket like `histogram_quantile` of Prometheus, so that both show the same value. */
export function p99Ms(histogram: Histogram): number | undefined {
  const { buckets } = histogram
  const rank = 0.99 * histogramCount(histogram)
  if (rank === 0) return undefined
  const index = buckets.findIndex(([, count]) => count >= rank)
  const [fromMs, below] = buckets[index - 1] ?? [0, 0]
  const [toMs, upTo] = buckets[index] ?? [Infinity, 0]
  return toMs === Infinity ? fromMs : fromMs + ((toMs - fromMs) * (rank - below)) / (upTo - below)
}

/** The samples between two readings of the same process. */
export function between(first: DiskHistograms, second: DiskHistograms): DiskHistograms {
  const difference = (operation: DiskOperation): Histogram => ({
    buckets: second[operation].buckets.map(([edgeMs, count], index) => [
      edgeMs,
      count - (first[operation].buckets[index]?.[1] ?? 0),
    ]),
    sumMs: second[operation].sumMs - first[operation].sumMs,
  })
  return { fsync: difference('fsync'), commit: difference('commit') }
}
