/** Values from a member's `/metrics` that etcdctl does not print. Missing ones are undefined. */
export interface MemberMetrics {
  /**
   * How many requests have failed, since the start of the process, with a code that means no login or no permission.
   */
  refusedRequests?: number
  /**
   * The number of working connections to each peer, by member ID. Unlike `/health`, it also shows one-way failures.
   * etcd 3.3 has no such metric.
   */
  activePeers: ReadonlyMap<string, number>
  /** The version of etcd. Unlike `endpoint status`, the metrics show it without a login. */
  version?: string | undefined
  hasLeader: boolean | undefined
  proposalsApplied: bigint | undefined
  startedAtMs: number | undefined
  /** `revisions` counts those since the last compaction. `compactedAtMs` is 0 if the member does not know the time. */
  history?: { revisions: number; keys: number; compactedAtMs: number } | undefined
  quotaBytes: number | undefined
  dbSizeInUseBytes: number | undefined
  disk?: DiskHistograms | undefined
}

/** The times that the disk took to save the log and the database, since the start of the process. */
export type DiskHistograms = Record<'fsync' | 'commit', Histogram>

export interface Histogram {
  /** Each bucket counts all samples up to its edge. The last edge is infinite. */
  buckets: (readonly [edgeMs: number, count: number])[]
  sumMs: number
}

/** Returns undefined if the text is not from etcd. */
export function parseMetrics(text: string): MemberMetrics | undefined {
  const unlabelled = new Map<string, number>()
  const activePeers = new Map<string, number>()
  let refusedRequests = 0
  const buckets = new Map<string, Histogram['buckets']>([fsync, commit].map((name) => [`${name}_bucket`, []]))
  for (const { name, labels, number } of metricLines(text)) {
    if (labels === undefined) unlabelled.set(name, number)
    const remote = name === 'etcd_network_active_peers' ? /\bRemote="([\da-f]+)"/.exec(labels ?? '')?.[1] : undefined
    if (remote !== undefined) activePeers.set(remote, number)
    if (name === 'grpc_server_handled_total' && refusedCodes.test(labels ?? '')) refusedRequests += number
    // The label `le` is the upper edge of a bucket in seconds. That of the last bucket, `+Inf`, does not match.
    buckets.get(name)?.push([1000 * Number(/\ble="([\d.]+)"/.exec(labels ?? '')?.[1] ?? Infinity), number])
  }
  const hasLeader = unlabelled.get('etcd_server_has_leader')
  const applied = unlabelled.get('etcd_server_proposals_applied_total')
  if (hasLeader === undefined && applied === undefined) return undefined
  const startedAtS = unlabelled.get('process_start_time_seconds')
  const histogram = (name: string): Histogram => ({
    buckets: buckets.get(`${name}_bucket`) ?? [],
    sumMs: 1000 * (unlabelled.get(`${name}_sum`) ?? 0),
  })
  return {
    activePeers,
    ...(refusedRequests > 0 && { refusedRequests }),
    version: /^etcd_server_version\{server_version="(\d{1,3}\.\d{1,3}\.\d{1,3})"/m.exec(text)?.[1],
    hasLeader: hasLeader === undefined ? undefined : hasLeader === 1,
    proposalsApplied: applied !== undefined && Number.isSafeInteger(applied) ? BigInt(applied) : undefined,
    startedAtMs: startedAtS === undefined ? undefined : Math.round(startedAtS * 1000),
    history: historyIn(unlabelled),
    quotaBytes: unlabelled.get('etcd_server_quota_backend_bytes'),
    dbSizeInUseBytes: unlabelled.get('etcd_mvcc_db_total_size_in_use_in_bytes'),
    disk: unlabelled.has(`${fsync}_sum`) ? { fsync: histogram(fsync), commit: histogram(commit) } : undefined,
  }
}

export function metricLines(text: string): { name: string; labels: string | undefined; number: number }[] {
  return text.split('\n').flatMap((line) => {
    const [, name = '', labels, value] = /^([a-z_]+)(?:\{(.*)\})? (\S+)$/.exec(line.trimEnd()) ?? []
    return Number.isFinite(Number(value)) ? [{ name, labels, number: Number(value) }] : []
  })
}

/** A request without a login gets `InvalidArgument`. */
const refusedCodes = /\bgrpc_code="(?:InvalidArgument|Unauthenticated|PermissionDenied)"/

const fsync = 'etcd_disk_wal_fsync_duration_seconds'
const commit = 'etcd_disk_backend_commit_duration_seconds'

function historyIn(unlabelled: ReadonlyMap<string, number>): MemberMetrics['history'] {
  const [revision, compacted = 0, keys = 0, compactedAtS = 0] = [
    'current_revision',
    'compact_revision',
    'keys_total',
    'db_compaction_last',
  ].map((name) => unlabelled.get(`etcd_debugging_mvcc_${name}`))
  if (revision === undefined) return undefined
  return { revisions: revision - Math.max(1, compacted), keys, compactedAtMs: 1000 * compactedAtS }
}
