import type { Cluster } from '#inventory/model.ts'

export type BackupKind = 'saved' | 'copied' | 'tested'

/** The parts of PromQL that rules and dashboard share, for one cluster. */
export function queriesOf({ name }: Pick<Cluster, 'name'>) {
  const of = (metric: string, ...matchers: string[]): string =>
    `${metric}{${[`etcd_cluster="${name}"`, ...matchers].join(', ')}}`
  const p99 = (histogram: string, ...matchers: string[]): string =>
    `histogram_quantile(0.99, rate(${of(`${histogram}_seconds_bucket`, ...matchers)}[5m]))`
  const requests = (...matchers: string[]): string =>
    // etcd counts a watch or a lease stream that its client has cancelled as Unavailable.
    `rate(${of('grpc_server_handled_total', 'grpc_type!="bidi_stream"', ...matchers)}[5m])`
  const backupSeries = (kind: BackupKind, what: 'backup' | 'journal'): string[] =>
    ['', 'host_'].map((from) => of(`etcd_deploy_${from}${what}_timestamp_seconds`, `kind="${kind}"`))
  return {
    of,
    p99,
    fsync: p99('etcd_disk_wal_fsync_duration'),
    commit: p99('etcd_disk_backend_commit_duration'),
    roundTrip: p99('etcd_network_peer_round_trip_time'),
    size: of('etcd_mvcc_db_total_size_in_bytes'),
    inUse: of('etcd_mvcc_db_total_size_in_use_in_bytes'),
    /** The quota of the running member stays correct after a change of the inventory. A negative one means no limit. */
    quota: `(${of('etcd_server_quota_backend_bytes')} > 0)`,
    requests: requests(),
    failedRequests: requests(`grpc_code=~"${serverErrors.join('|')}"`),
    certificateLeft: `${of('etcd_deploy_certificate_expiry_timestamp_seconds')} - time()`,
    /**
     * A backup counts if either the controller or a host reports it. Times in the future are ignored, so that a host
     * with a wrong clock cannot silence the alerts.
     */
    lastBackup: (kind: BackupKind, what: 'backup' | 'journal' = 'backup'): string =>
      `max by (etcd_cluster) ((${backupSeries(kind, what).join(' or ')}) < time() + 900)`,
    /** Whether the time of this backup, or 0 for never, was reported so many seconds ago already. */
    wasReported: (kind: BackupKind, agoS: number): string =>
      backupSeries(kind, 'backup')
        .map((series) => `${series} offset ${agoS}s`)
        .join(' or '),
  }
}

const serverErrors = [
  'DataLoss',
  'DeadlineExceeded',
  'FailedPrecondition',
  'Internal',
  'ResourceExhausted',
  'Unavailable',
  'Unknown',
]
