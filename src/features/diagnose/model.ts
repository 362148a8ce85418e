import type { Suggesting } from '#base/suggest.ts'

/**
 * The output of `diagnose --json`. The command reads the logs of the period from `since` to `until`, and takes a
 * "sample": it measures the present load for about ten seconds. An incident is a time in which the cluster had trouble,
 * and a finding names a cause. Times are RFC 3339, by the clock of the controller.
 */
export interface DiagnosisJson {
  v: 1
  type: 'diagnosis'
  since: string
  until: string
  /** When the sample ended. */
  sampledAt: string
  /** The most important first. */
  findings: FindingJson[]
  /** False if a part that could not be read may hide an incident. See `gaps` of the hosts. */
  complete: boolean
  /** In the whole period, also outside of incidents. */
  effects: Effects
  /** The oldest first. */
  timeline: TimelineEntry[]
  /** All warnings and errors of etcd except slow requests, the most frequent first. */
  warnings: WarningJson[]
  /** The requests that have failed since each member started, which may be long before the period. */
  failedRequests: FailureJson[]
  load: LoadJson
  hosts: ExaminedHost[]
}

// oxfmt-ignore
export type FindingCode =
  | 'disk-slow' | 'disk-neighbour' | 'disk-stall' | 'disk-full' | 'host-paused' | 'cpu-starved' | 'memory-pressure'
  | 'packet-loss' | 'network-slow' | 'network-cut' | 'follower-behind' | 'huge-reads' | 'read-flood' | 'write-flood'
  | 'large-delete' | 'key-leak' | 'compaction-stopped' | 'free-pages' | 'compaction-pause' | 'defragmentation'
  | 'login-storm' | 'watchers' | 'connections' | 'lease-expiry' | 'leases-renewed' | 'clocks-differ' | 'out-of-memory'
  | 'member-crashed' | 'member-down' | 'member-stopped' | 'file-limit' | 'client-rejected' | 'peer-rejected' | 'alarm'
  | 'requests-refused' | 'port-blocked' | 'peer-port-blocked' | 'other-cluster' | 'unexplained-warning'
  | 'no-cause-found'

export interface FindingJson extends Suggesting {
  /** Stays the same in later releases. docs/diagnose.md lists all codes. */
  code: FindingCode
  /** Where the cause is. Empty if it is in no single host. */
  hosts: string[]
  /** `certain`: measured or logged. `likely`: the signs fit. `possible`: a hint, for lack of anything better. */
  certainty: 'certain' | 'likely' | 'possible'
  /** If the finding has occurred several times, `from`, `to`, `effects` and `evidence` are those of the worst time. */
  from: string
  to: string
  occurrences: number
  /** It was present during the sample. */
  ongoing: boolean
  /** Clients have failed or have waited for seconds. */
  grave: boolean
  effects: Effects
  message: string
  evidence: string[]
  next: string[]
}

/**
 * The harm in a span of time, according to etcd's logs. If a log was read only in part, the true numbers are higher.
 */
export interface Effects {
  /** The time without a quorum or a leader, unless the user has allowed the downtime. */
  outageMs: number
  elections: number
  timeouts: number
  slowRequests: number
  slowestMs: number
}

export interface WarningJson {
  /** Only the part that never varies. */
  message: string
  /** A well-known part of its error, such as `connection refused`. */
  error: string | null
  level: 'warn' | 'error' | 'fatal'
  count: number
  hosts: string[]
  from: string
  to: string
  /** Worth a look: `diagnose` has no explanation for the message, and it is frequent or falls into an incident. */
  notice: boolean
}

export interface FailureJson {
  host: string
  /** The gRPC method, such as `Put`. `status` is the gRPC status, such as `PermissionDenied`. */
  method: string
  status: string
  count: number
}

export interface TimelineEntry {
  time: string
  kind: 'incident' | 'leader' | 'member' | 'host' | 'job' | 'command'
  host: string | null
  text: string
}

export interface LoadJson {
  /** The largest first. Null if the WAL could not be read. */
  writers: WriterJson[] | null
  /** The share of the writes that was read. The rates are estimated from it. */
  writesRead: number
  addresses: AddressJson[]
  readsPerS: number | null
}

export interface WriterJson {
  /** The user, or the common name of the certificate. Null if etcd knows neither. */
  client: string | null
  /** etcd stores no addresses, so they are inferred from the traffic, or from the inventory's `deliver.to`. */
  addresses: string[]
  prefix: string
  /** The Kubernetes resource that is stored below `prefix`, if any. */
  resource: string | null
  writesPerS: number
  bytesPerS: number
}

export interface AddressJson {
  address: string
  connections: number
  /** What etcd receives from this address. */
  receivedBytesPerS: number
  sentBytesPerS: number
}

export interface ExaminedHost {
  name: string
  /** False if neither its log nor its counters could be read. */
  read: boolean
  logLines: number
  /** Whether a client on another machine has sent anything during the sample. Null if that is unknown. */
  hasClients: boolean | null
  /** Its etcd serves `RangeStream`, and logs no such read, however slow or large. */
  hidesStreamedReads: boolean
  /** What could not be read, or only in part. */
  gaps: GapJson[]
}

interface GapJson extends Suggesting {
  code: string
  message: string
  /** How to avoid the gap in the future. */
  next?: string[]
}
