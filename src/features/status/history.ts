import { suggest } from '#base/suggest.ts'
import type { MemberMetrics } from '#etcd/metrics.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { StatusReading } from './reading.ts'

/** Recommends compaction if the history grows. It asks a member only if the metrics suggest so. */
export async function historyWarnings(
  context: ObserveContext,
  { observed, wire }: Pick<StatusReading, 'observed' | 'wire'>,
): Promise<StatusReading['warnings']> {
  const all = [...wire.values()].flatMap(({ metrics }) => (metrics.kind === 'read' ? [metrics.metrics] : []))
  if (all.length === 0 || !all.every((metrics) => historyGrows(metrics, Date.now()))) return []
  const { retentionAdvice, observeCompactor } = await import('#observe/data/compactor.ts')
  const compactor = await observeCompactor(context, observed).catch(() => 'unknown')
  if (compactor === 'etcd' || compactor === 'kube-apiserver') return []
  const message = 'the history of the keys grows until it fills the quota, as neither etcd nor a client compacts it'
  return [
    {
      host: undefined,
      message,
      next: [retentionAdvice(), `to free the space now: ${suggest`space --reclaim`}`],
      severity: 'attention',
    },
  ]
}

const dayMs = 86_400_000
const manyOldRevisions = 10_000

type History = Pick<MemberMetrics, 'history' | 'dbSizeInUseBytes' | 'quotaBytes'>

/** Whether a member keeps many old revisions, or large ones, and has seen no compaction for a day. */
export function historyGrows({ history, dbSizeInUseBytes = 0, quotaBytes = 0 }: History, nowMs: number): boolean {
  if (history === undefined || nowMs - history.compactedAtMs < dayMs) return false
  const oldRevisions = history.revisions - history.keys
  return (
    oldRevisions >= manyOldRevisions ||
    (oldRevisions > history.keys && quotaBytes > 0 && dbSizeInUseBytes > quotaBytes / 4)
  )
}
