import { atLeast, compareVersions, minorSeries } from './versions.ts'

/** A flag of the etcd server. */
export interface Flag {
  /** The first release with this flag. Several if patch releases of older minor versions got it too. */
  since: string | readonly string[]
  /** The last minor version with this flag. */
  until?: string
  type:
    | 'duration'
    | 'milliseconds'
    | 'seconds'
    | 'retention'
    | 'bytes'
    | 'int'
    | 'uint'
    | 'bool'
    | 'string'
    | 'enum'
    | 'list'
    | 'gates'
  values?: readonly string[]
  /** The first releases that have a value, if not all releases with the flag have it. */
  valuesSince?: Readonly<Record<string, readonly string[]>>
  min?: number
  max?: number
  /** The first release that accepts several values. */
  listSince?: string
  /** A list of URLs with their ports. */
  urls?: true
  /** The newer name of the same setting. */
  renamedTo?: string
  /** The feature gate that replaces the flag. */
  gate?: FeatureGate
  /** What to do if the minor version no longer has the flag. */
  instead?: string
  /** For flags that etcd-deploy sets itself: what to set in the inventory instead. */
  owned?: string
  /** For lists of URLs that etcd-deploy sets itself: which of the member's ports they contain. */
  portOf?: 'client' | 'peer'
  /** The reason, for flags that an inventory must not set. */
  refused?: string
}

export const featureGates = {
  StopGRPCServiceOnDefrag: '3.6',
  TxnModeWriteWithSharedBuffer: '3.6',
  InitialCorruptCheck: '3.6',
  CompactHashCheck: '3.6',
  LeaseCheckpoint: '3.6',
  LeaseCheckpointPersist: '3.6',
  SetMemberLocalAddr: '3.6',
  FastLeaseKeepAlive: '3.7',
  PriorityRequest: '3.7',
} as const satisfies Record<string, string>
export type FeatureGate = keyof typeof featureGates

export function hasFlag(flag: Flag, version: string): boolean {
  if (flag.until !== undefined && compareVersions(minorSeries(version), flag.until) > 0) return false
  return isSince([flag.since].flat(), version)
}

/** Whether `version` has a flag or value that was introduced in these releases. */
export function isSince(releases: readonly string[], version: string): boolean {
  const sameSeries = releases.find((release) => minorSeries(release) === minorSeries(version))
  if (sameSeries !== undefined) return atLeast(version, sameSeries)
  // A flag that 3.4.25 and 3.5.8 introduced exists in 3.6.0 too.
  return releases.some((release) => atLeast(version, release))
}

const certificates = `etcd-deploy issues and installs the certificates: see \`tls\`, and the command \`certs import-ca\` for a CA that you have`
const revocation = 'etcd-deploy installs the revocation lists from `tls.pki`; to add serial numbers, set `tls.revoked`'
const tlsMode = 'set `tls.mode` instead'
const ownTls =
  'etcd would create its own certificate, which clients cannot verify; `tls` gives every member a valid one'
const discovery =
  'the inventory lists all members, so discovery is not needed; a different answer from it could form a second cluster'
const proxy = 'it would turn this member into a proxy without data, but every node of the inventory must be a member'
const httpUrl = 'the client URL serves both gRPC and HTTP; etcd-deploy does not support a second address'
/** A flag of etcd's oldest versions, which it still accepts and ignores. */
const leftover = {
  since: '3.3',
  type: 'string',
  refused: 'etcd ignores this flag, which only its oldest versions used',
} as const

/** A flag up to 3.6 that has another name since. */
function renamed<const Since extends Flag['since'], Type extends Flag['type'], const Name extends string>(
  since: Since,
  type: Type,
  renamedTo: Name,
) {
  return { since, until: '3.6', type, renamedTo } as const
}

/** A flag up to 3.6 that is a feature gate since. */
function formerGate<const Since extends Flag['since'], Gate extends FeatureGate>(since: Since, gate: Gate) {
  return { since, until: '3.6', type: 'bool', gate } as const
}

/**
 * test/integration/cluster/flags.test.ts checks this table with real binaries, as `--help` lists removed flags and
 * hides some existing ones.
 */
export const flags = {
  // Flags that the inventory sets with its own keys.
  name: { since: '3.3', type: 'string', owned: 'the name of a member is its key in `nodes`' },
  'data-dir': { since: '3.3', type: 'string', owned: 'set `paths.data` instead' },
  'wal-dir': { since: '3.3', type: 'string', owned: 'set `paths.wal` instead' },
  'config-file': {
    since: '3.3',
    type: 'string',
    owned: 'etcd would ignore all other flags; set its entries in `settings` instead',
  },
  'listen-peer-urls': {
    since: '3.3',
    type: 'list',
    owned: 'set `nodes.NAME.peer: {listen, port}` instead: addresses (0.0.0.0 for all) and one port',
    portOf: 'peer',
  },
  'listen-client-urls': {
    since: '3.3',
    type: 'list',
    owned: 'set `nodes.NAME.client: {listen, loopback, port}` instead: addresses (0.0.0.0 for all) and one port',
    portOf: 'client',
  },
  'listen-client-http-urls': { since: ['3.4.25', '3.5.8'], type: 'list', owned: httpUrl },
  'listen-metrics-urls': { since: '3.3', type: 'list', urls: true },
  'advertise-client-urls': {
    since: '3.3',
    type: 'list',
    owned: 'set `nodes.NAME.client: {address, port, advertise}` instead',
    portOf: 'client',
  },
  'initial-advertise-peer-urls': {
    since: '3.3',
    type: 'list',
    owned: 'set `nodes.NAME.peer: {address, port}` instead',
    portOf: 'peer',
  },
  'initial-cluster': { since: '3.3', type: 'string', owned: 'etcd-deploy derives it from `nodes`' },
  'initial-cluster-state': {
    since: '3.3',
    type: 'enum',
    values: ['new', 'existing'],
    owned: 'etcd-deploy checks on the hosts whether the cluster exists',
  },
  'initial-cluster-token': { since: '3.3', type: 'string', owned: 'each new cluster gets its own random token' },
  'cert-file': { since: '3.3', type: 'string', owned: certificates },
  'key-file': { since: '3.3', type: 'string', owned: certificates },
  'client-cert-file': { since: '3.5', type: 'string', owned: certificates },
  'client-key-file': { since: '3.5', type: 'string', owned: certificates },
  'ca-file': { since: '3.3', until: '3.3', type: 'string', owned: certificates },
  'trusted-ca-file': { since: '3.3', type: 'string', owned: certificates },
  'client-crl-file': { since: '3.3', type: 'string', owned: revocation },
  'client-cert-auth': { since: '3.3', type: 'bool', owned: 'set `tls.mode` and `tls.clientCertAuth` instead' },
  'peer-cert-file': { since: '3.3', type: 'string', owned: certificates },
  'peer-key-file': { since: '3.3', type: 'string', owned: certificates },
  'peer-client-cert-file': { since: '3.5', type: 'string', owned: certificates },
  'peer-client-key-file': { since: '3.5', type: 'string', owned: certificates },
  'peer-ca-file': { since: '3.3', until: '3.3', type: 'string', owned: certificates },
  'peer-trusted-ca-file': { since: '3.3', type: 'string', owned: certificates },
  'peer-crl-file': { since: '3.3', type: 'string', owned: revocation },
  'peer-client-cert-auth': { since: '3.3', type: 'bool', owned: tlsMode },

  // Flags that would break a cluster or have no use with etcd-deploy.
  'force-new-cluster': {
    since: '3.3',
    type: 'bool',
    refused:
      'it turns this member into a new cluster without the others, at every start; use it only by hand, once, as a last resort',
  },
  'unsafe-no-fsync': {
    since: '3.4.10',
    type: 'bool',
    refused: 'etcd would lose acknowledged writes in a power failure',
  },
  'auto-tls': { since: '3.3', type: 'bool', refused: ownTls },
  'peer-auto-tls': { since: '3.3', type: 'bool', refused: ownTls },
  'self-signed-cert-validity': {
    since: '3.5',
    type: 'uint',
    refused: 'it only applies to auto-tls; set `tls.leafDays` instead',
  },
  discovery: { since: '3.3', until: '3.6', type: 'string', refused: discovery },
  'discovery-fallback': { since: '3.3', type: 'enum', values: ['exit', 'proxy'], refused: discovery },
  'discovery-proxy': { since: '3.3', until: '3.6', type: 'string', refused: discovery },
  'discovery-srv': { since: '3.3', type: 'string', refused: discovery },
  'discovery-srv-name': { since: '3.4', type: 'string', refused: discovery },
  'discovery-token': { since: '3.6', type: 'string', refused: discovery },
  'discovery-endpoints': { since: '3.6', type: 'list', refused: discovery },
  'discovery-dial-timeout': { since: '3.6', type: 'duration', refused: discovery },
  'discovery-request-timeout': { since: '3.6', type: 'duration', refused: discovery },
  'discovery-keepalive-time': { since: '3.6', type: 'duration', refused: discovery },
  'discovery-keepalive-timeout': { since: '3.6', type: 'duration', refused: discovery },
  'discovery-insecure-transport': { since: '3.6', type: 'bool', refused: discovery },
  'discovery-insecure-skip-tls-verify': { since: '3.6', type: 'bool', refused: discovery },
  'discovery-cert': { since: '3.6', type: 'string', refused: discovery },
  'discovery-key': { since: '3.6', type: 'string', refused: discovery },
  'discovery-cacert': { since: '3.6', type: 'string', refused: discovery },
  'discovery-user': { since: '3.6', type: 'string', refused: discovery },
  'discovery-password': { since: '3.6', type: 'string', refused: discovery },
  proxy: { since: '3.3', until: '3.5', type: 'enum', values: ['off', 'readonly', 'on'], refused: proxy },
  'proxy-failure-wait': { since: '3.3', until: '3.5', type: 'uint', refused: proxy },
  'proxy-refresh-interval': { since: '3.3', until: '3.5', type: 'uint', refused: proxy },
  'proxy-dial-timeout': { since: '3.3', until: '3.5', type: 'uint', refused: proxy },
  'proxy-write-timeout': { since: '3.3', until: '3.5', type: 'uint', refused: proxy },
  'proxy-read-timeout': { since: '3.3', until: '3.5', type: 'uint', refused: proxy },
  version: {
    since: '3.3',
    type: 'bool',
    refused: 'it only prints the version; set the key `version` to choose the version of etcd',
  },
  'cluster-active-size': leftover,
  'cluster-remove-delay': leftover,
  'cluster-sync-interval': leftover,
  config: leftover,
  force: leftover,
  'max-result-buffer': leftover,
  'max-retry-attempts': leftover,
  'peer-election-timeout': leftover,
  'peer-heartbeat-interval': leftover,
  'retry-interval': leftover,
  snapshot: leftover,
  v: leftover,
  vv: leftover,
  'test.coverprofile': leftover,
  'test.outputdir': leftover,

  // Raft and the member.
  'heartbeat-interval': { since: '3.3', type: 'milliseconds', min: 1 },
  'election-timeout': { since: '3.3', type: 'milliseconds', min: 1, max: 50_000 },
  'initial-election-tick-advance': { since: '3.3.4', type: 'bool' },
  'pre-vote': { since: '3.4', type: 'bool' },
  'strict-reconfig-check': { since: '3.3', type: 'bool' },
  'max-learners': { since: '3.6', type: 'int', min: 1 },
  'raft-read-timeout': { since: '3.5', type: 'duration' },
  'raft-write-timeout': { since: '3.5', type: 'duration' },
  'snapshot-count': { since: '3.3', type: 'uint' },
  'snapshot-catchup-entries': { since: '3.6', type: 'uint' },
  'max-snapshots': { since: '3.3', type: 'uint' },
  'max-wals': { since: '3.3', type: 'uint' },
  'downgrade-check-time': { since: '3.6', type: 'duration' },
  'next-cluster-version-compatible': { since: '3.4.31', until: '3.4', type: 'bool' },
  'feature-gates': { since: '3.6', type: 'gates' },

  // Storage.
  'quota-backend-bytes': { since: '3.3', type: 'bytes' },
  'backend-batch-interval': { since: '3.4', type: 'duration' },
  'backend-batch-limit': { since: '3.4', type: 'int', min: 0 },
  'backend-bbolt-freelist-type': { since: '3.5', type: 'enum', values: ['array', 'map'] },
  'auto-compaction-mode': { since: '3.3', type: 'enum', values: ['periodic', 'revision'] },
  'auto-compaction-retention': { since: '3.3', type: 'retention' },
  'compaction-batch-limit': { since: '3.6', type: 'int', min: 0 },
  'compaction-sleep-interval': { since: '3.6', type: 'duration' },
  'corrupt-check-time': { since: '3.6', type: 'duration' },
  'compact-hash-check-time': { since: '3.6', type: 'duration', min: 1 },
  'bootstrap-defrag-threshold-megabytes': { since: '3.6', type: 'uint' },
  'memory-mlock': { since: '3.6', type: 'bool' },

  // Requests and connections.
  'max-txn-ops': { since: '3.3', type: 'uint' },
  'max-request-bytes': { since: '3.3', type: 'bytes' },
  'max-concurrent-streams': { since: ['3.4.20', '3.5.5'], type: 'uint', max: 2 ** 32 - 1 },
  'grpc-keepalive-min-time': { since: '3.3', type: 'duration' },
  'grpc-keepalive-interval': { since: '3.3', type: 'duration' },
  'grpc-keepalive-timeout': { since: '3.3', type: 'duration' },
  'socket-reuse-port': { since: '3.5', type: 'bool' },
  'socket-reuse-address': { since: '3.5', type: 'bool' },
  'enable-grpc-gateway': { since: '3.4', type: 'bool' },
  'watch-progress-notify-interval': { since: '3.6', type: 'duration' },
  'warning-apply-duration': { since: '3.6', type: 'duration' },
  'warning-unary-request-duration': { since: '3.6', type: 'duration' },
  'enable-v2': { since: '3.3', until: '3.5', type: 'bool', instead: 'the v2 API was removed; its clients must use v3' },
  'v2-deprecation': {
    since: '3.5',
    type: 'enum',
    // etcd also has write-only-drop-data and gone, which delete the data of the v2 API.
    values: ['not-yet', 'write-only', 'write-only-skip-check'],
    valuesSince: { 'write-only-skip-check': ['3.5.32', '3.6.13'] },
  },

  // Access.
  cors: { since: '3.3', type: 'list' },
  'host-whitelist': { since: '3.4', type: 'list' },
  'cipher-suites': { since: '3.3.7', type: 'list' },
  'tls-min-version': { since: ['3.4.25', '3.5.8'], type: 'enum', values: ['TLS1.2', 'TLS1.3'] },
  'tls-max-version': { since: ['3.4.25', '3.5.8'], type: 'enum', values: ['TLS1.2', 'TLS1.3'] },
  'client-cert-allowed-hostname': { since: '3.4', type: 'list', listSince: '3.5.15' },
  'peer-cert-allowed-cn': { since: '3.3', type: 'list', listSince: '3.5.15' },
  'peer-cert-allowed-hostname': { since: '3.4', type: 'list', listSince: '3.5.15' },
  'peer-skip-client-san-verification': { since: '3.6', type: 'bool' },
  'auth-token': { since: '3.3', type: 'string' },
  'auth-token-ttl': { since: ['3.3.23', '3.4.10'], type: 'seconds' },
  'bcrypt-cost': { since: '3.4', type: 'uint', min: 4, max: 31 },

  // Logs, metrics, traces.
  logger: { since: '3.4', type: 'enum', values: ['zap', 'capnslog'] },
  'log-level': { since: '3.4', type: 'enum', values: ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] },
  'log-format': { since: '3.6', type: 'enum', values: ['json', 'console'] },
  'log-outputs': { since: '3.4', type: 'list' },
  'log-output': {
    since: '3.3',
    until: '3.4',
    type: 'enum',
    values: ['default', 'stdout', 'stderr'],
    renamedTo: 'log-outputs',
  },
  'log-package-levels': { since: '3.3', until: '3.4', type: 'string', instead: 'set `log-level` instead' },
  debug: { since: '3.3', until: '3.4', type: 'bool', instead: "set `'log-level': 'debug'` instead" },
  'enable-log-rotation': { since: '3.5', type: 'bool' },
  'log-rotation-config-json': { since: '3.5', type: 'string' },
  metrics: { since: '3.3', type: 'enum', values: ['basic', 'extensive'] },
  'enable-pprof': { since: '3.3', type: 'bool' },
  'enable-distributed-tracing': { since: '3.6', type: 'bool' },
  'distributed-tracing-address': { since: '3.6', type: 'string' },
  'distributed-tracing-service-name': { since: '3.6', type: 'string' },
  'distributed-tracing-instance-id': { since: '3.6', type: 'string' },
  'distributed-tracing-sampling-rate': { since: '3.6', type: 'int', min: 0, max: 1_000_000 },

  // Removed in 3.7, which silently ignores them in the environment.
  'experimental-backend-bbolt-freelist-type': {
    since: '3.4',
    until: '3.4',
    type: 'enum',
    values: ['array', 'map'],
    renamedTo: 'backend-bbolt-freelist-type',
  },
  'experimental-bootstrap-defrag-threshold-megabytes': renamed('3.5', 'uint', 'bootstrap-defrag-threshold-megabytes'),
  'experimental-compact-hash-check-enabled': formerGate('3.5.5', 'CompactHashCheck'),
  'experimental-compact-hash-check-time': { ...renamed('3.5.5', 'duration', 'compact-hash-check-time'), min: 1 },
  'experimental-compaction-batch-limit': { ...renamed('3.4', 'int', 'compaction-batch-limit'), min: 0 },
  'experimental-compaction-sleep-interval': renamed('3.5.16', 'duration', 'compaction-sleep-interval'),
  'experimental-corrupt-check-time': renamed('3.3', 'duration', 'corrupt-check-time'),
  'experimental-distributed-tracing-address': renamed('3.5', 'string', 'distributed-tracing-address'),
  'experimental-distributed-tracing-instance-id': renamed('3.5', 'string', 'distributed-tracing-instance-id'),
  'experimental-distributed-tracing-sampling-rate': {
    ...renamed('3.5.11', 'int', 'distributed-tracing-sampling-rate'),
    min: 0,
    max: 1_000_000,
  },
  'experimental-distributed-tracing-service-name': renamed('3.5', 'string', 'distributed-tracing-service-name'),
  'experimental-downgrade-check-time': renamed('3.5', 'duration', 'downgrade-check-time'),
  'experimental-enable-distributed-tracing': renamed('3.5', 'bool', 'enable-distributed-tracing'),
  'experimental-enable-lease-checkpoint': formerGate('3.4', 'LeaseCheckpoint'),
  'experimental-enable-lease-checkpoint-persist': formerGate(['3.4.20', '3.5.2'], 'LeaseCheckpointPersist'),
  'experimental-enable-v2v3': {
    since: '3.3',
    until: '3.5',
    type: 'string',
    instead: 'the v2 API was removed; its clients must use v3',
  },
  'experimental-initial-corrupt-check': formerGate('3.3', 'InitialCorruptCheck'),
  'experimental-memory-mlock': renamed('3.5', 'bool', 'memory-mlock'),
  'experimental-peer-skip-client-san-verification': renamed('3.3.16', 'bool', 'peer-skip-client-san-verification'),
  'experimental-snapshot-catchup-entries': renamed('3.5.14', 'uint', 'snapshot-catchup-entries'),
  'experimental-stop-grpc-service-on-defrag': formerGate('3.5.14', 'StopGRPCServiceOnDefrag'),
  'experimental-txn-mode-write-with-shared-buffer': formerGate('3.5', 'TxnModeWriteWithSharedBuffer'),
  'experimental-warning-apply-duration': renamed('3.4.16', 'duration', 'warning-apply-duration'),
  'experimental-warning-unary-request-duration': renamed('3.6', 'duration', 'warning-unary-request-duration'),
  'experimental-watch-progress-notify-interval': renamed('3.4.11', 'duration', 'watch-progress-notify-interval'),
} as const satisfies Record<string, Flag>

export type FlagName = keyof typeof flags
