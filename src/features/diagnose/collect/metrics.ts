import { metricLines, parseMetrics, type Histogram } from '#etcd/metrics.ts'
import { fetchMetricsText } from '#observe/fetch-metrics.ts'
import type { MemberConnector } from '#session/kv/open.ts'
import { sum } from '../numbers.ts'
import { figureNames, metricsSchema, type Figure, type Metrics } from '../recording.ts'

/** The name of each metric, and the start of a label if only some of its lines count. A missing metric counts as 0. */
const sources: Record<Figure, string> = {
  hasLeader: 'etcd_server_has_leader',
  isLeader: 'etcd_server_is_leader',
  committed: 'etcd_server_proposals_committed_total',
  applied: 'etcd_server_proposals_applied_total',
  pending: 'etcd_server_proposals_pending',
  keys: 'etcd_debugging_mvcc_keys_total',
  revision: 'etcd_debugging_mvcc_current_revision',
  compacted: 'etcd_debugging_mvcc_compact_revision',
  compactedAtS: 'etcd_debugging_mvcc_db_compaction_last',
  sizeBytes: 'etcd_mvcc_db_total_size_in_bytes',
  inUseBytes: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  quotaBytes: 'etcd_server_quota_backend_bytes',
  watchers: 'etcd_debugging_mvcc_watcher_total',
  slowWatchers: 'etcd_debugging_mvcc_slow_watcher_total',
  watchEvents: 'etcd_debugging_mvcc_events_total',
  leasesExpired: 'etcd_debugging_server_lease_expired_total',
  leasesRenewed: 'etcd_debugging_lease_renewed_total',
  reads: 'grpc_server_started_total grpc_method="Range', // and RangeStream
  logins: 'grpc_server_started_total grpc_method="Authenticate"',
  sentBytes: 'etcd_network_client_grpc_sent_bytes_total',
  memoryBytes: 'process_resident_memory_bytes',
  cpuS: 'process_cpu_seconds_total',
  startedAtS: 'process_start_time_seconds',
  descriptors: 'process_open_fds',
  mostDescriptors: 'process_max_fds',
  receivesSnapshot: 'etcd_network_snapshot_receive_inflights_total',
}

/** Fetches the /metrics page of one member. `line` opens connections to that member. */
export async function readMetrics(line: MemberConnector, outer: AbortSignal): Promise<ReturnType<typeof metricsIn>> {
  const socket = await line.connect('http/1.1', 6000)
  const signal = AbortSignal.any([outer, AbortSignal.timeout(6000)])
  const text = await fetchMetricsText(socket, signal).finally(() => socket.destroy())
  return metricsIn(text, Date.now())
}

/** Extracts from a /metrics page the values that `diagnose` records, and the member's ID. */
export function metricsIn(text: string, atMs: number): { metrics: Metrics; id: string | undefined } {
  const disk = parseMetrics(text)?.disk
  if (disk === undefined) throw new Error('its /metrics page is not etcd’s')
  const lines = Map.groupBy(metricLines(text), ({ name }) => name)
  const figures = figureNames.map((figure): [Figure, number] => {
    const [name = '', label = ''] = sources[figure].split(' ')
    const total = sum(lines.get(name) ?? [], ({ labels = '', number }) => (labels.includes(label) ? number : 0))
    return [figure, Math.max(0, total)]
  })
  const metrics = {
    atMs,
    figures: Object.fromEntries(figures),
    disk: { fsync: finite(disk.fsync), commit: finite(disk.commit) },
    failures: (lines.get('grpc_server_handled_total') ?? []).flatMap(failuresIn).slice(0, 100),
  }
  return { metrics: metricsSchema.parse(metrics), id: lines.get('etcd_server_id')?.[0]?.labels?.split('"')[1] }
}

/**
 * Returns the failed gRPC calls that one line of the metrics counts. Skips streams: each watch and each stream of lease
 * renewals ends with an error, even if its client only disconnects.
 */
function failuresIn({ labels = '', number: count }: { labels?: string | undefined; number: number }) {
  const [method, status] = ['method', 'code'].map((name) => new RegExp(`grpc_${name}="(\\w{1,40})"`).exec(labels)?.[1])
  if (method === undefined || status === undefined || status === 'OK' || labels.includes('bidi_stream')) return []
  return count > 0 ? [{ method, status, count }] : []
}

/** JSON has no infinity, so the last bucket gets the edge of the one before it. */
function finite({ buckets, sumMs }: Histogram): Histogram {
  const lastMs = buckets.at(-2)?.[0] ?? 0
  return { buckets: buckets.map(([edgeMs, count]) => [Math.min(edgeMs, lastMs), count]), sumMs: Math.round(sumMs) }
}
