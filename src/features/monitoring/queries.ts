import type { Cluster } from '#inventory/model.ts'

export type BackupKind = 'saved' | 'copied' | 'tested'

/** The parts of PromQL that rules and dashboard share, for one cluster. */
export function queriesOf({ name }: Pick<Cluster, 'name'>) {
  const selector = (metric: string, ...matchers: string[]): string =>
    `${metric}{${[`etcd_cluster="${name}"`, ...matchers].join(', ')}}`
  const p99 = (histogram: string, ...matchers: string[]): string =>
    `histogram_quantile(0.99, rate(${selector(`${histogram}_seconds_bucket`, ...matchers)}[5m]))`
  const requests = (...matchers: string[]): string =>
    // etcd counts a watch or a lease stream that its client has cancelled as Unavailable.
    `rate(${selector('grpc_server_handled_total', 'grpc_type!="bidi_stream"', ...matchers)}[5m])`
  const backupSeries = (kind: BackupKind, what: 'backup' | 'journal'): string[] =>
    ['', 'host_'].map((from) => selector(`etcd_deploy_${from}${what}_timestamp_seconds`, `kind="${kind}"`))
  return {
    of: selector,
    p99,
    fsync: p99('etcd_disk_wal_fsync_duration'),
    commit: p99('etcd_disk_backend_commit_duration'),
    roundTrip: p99('etcd_network_peer_round_trip_time'),
    size: selector('etcd_mvcc_db_total_size_in_bytes'),
    inUse: selector('etcd_mvcc_db_total_size_in_use_in_bytes'),
    /**
     * Use the quota that the member runs with, which a change of the inventory cannot outdate. A negative one means no
     * limit.
     */
    quota: `(${selector('etcd_server_quota_backend_bytes')} > 0)`,
    requests: requests(),
    failedRequests: requests(`grpc_code=~"${serverErrors.join('|')}"`),
    certificateLeft: `${selector('etcd_deploy_certificate_expiry_timestamp_seconds')} - time()`,
    /**
     * A backup counts if either the controller or a host reports it. Times in the future are ignored, so that a host
     * with a wrong clock cannot silence the alerts.
     */
    lastBackup: (kind: BackupKind, what: 'backup' | 'journal' = 'backup'): string =>
      `max by (etcd_cluster) ((${backupSeries(kind, what).join(' or ')}) < time() + 900)`,
    /** Matches if this kind of backup was already reported `agoS` seconds ago, even as 0 for never. */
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
