import * as z from 'zod'

import { hostValueSchemas as is } from '#observe/parse/values.ts'

// The format of a recording, which is all that `diagnose` reads from the hosts: events from the logs, and the "sample",
// a measurement of about ten seconds. A recording can be saved and analysed later; the same schemas check it in both
// cases. People publish such files, so no field takes free text. Version numbers below are those of etcd-deploy.

const amount = z.number().min(0).max(1e19)
const time = z.number().min(0).max(1e14)
const word = is.word
const prefix = is.matching(/^[\w./:-]{0,120}$/)
const address = is.matching(/^[\da-f.:]{2,45}$/)
/** A fixed text of etcd, without the parts that vary. */
const phrase = is.matching(/^[\w .,;'()%/+-]{1,120}$/)
/** Checks the length first, so that the items of an oversized array are never parsed. */
const list = <T extends z.ZodType>(item: T, maxLength: number) =>
  z.array(z.unknown()).max(maxLength).pipe(z.array(item))

// oxfmt-ignore
const eventKinds = [
  'slow-request', 'slow-answer', 'read-work', 'revision', 'timeout', 'slow-fsync', 'late-heartbeat',
  'campaign', 'leader-lost', 'leader', 'transfer', 'peer-lost', 'peer-back', 'peer-rejected', 'buffer-full',
  'snapshot-sent', 'backup', 'compaction', 'defrag-begin', 'defrag-end', 'wal-file', 'clock-drift',
  'login-failed', 'no-space', 'disk-full', 'no-descriptors', 'stop', 'start', 'ready', 'exit', 'suppressed', 'other',
  'respawn', 'boot', 'job-begin', 'job-end', 'oom-kill', 'disk-error', 'link-down',
  'warning', 'client-rejected', 'port-probe', 'alarm', 'alarm-end', 'bootstrap', 'other-cluster',
] as const

/** Similar log lines of one second are merged into one event, with their count and the highest of each figure. */
export const eventSchema = z.object({
  kind: z.literal(eventKinds),
  /** When the line was logged, by the clock of the controller. This is the end of the time in `tookMs`. */
  atMs: time,
  count: amount,
  tookMs: amount.optional(),
  peer: is.name.optional(),
  /** A term or a revision. */
  number: amount.optional(),
  operation: z.literal(['read', 'write', 'delete', 'revoke', 'login', 'maintenance', 'other']).optional(),
  prefix: prefix.optional(),
  client: word.optional(),
  address: address.optional(),
  keys: amount.optional(),
  bytes: amount.optional(),
  cpuMs: amount.optional(),
  /** The name of a unit, a program, a signal or an alarm, or the reason for a rejection. */
  name: word.optional(),
  /** Only warnings and errors have a level and a message. */
  level: z.literal(['warn', 'error', 'fatal']).optional(),
  message: phrase.optional(),
  error: phrase.optional(),
})

// oxfmt-ignore
export const figureNames = [
  'hasLeader', 'isLeader', 'committed', 'applied', 'pending', 'keys', 'revision', 'compacted',
  'compactedAtS', 'sizeBytes', 'inUseBytes', 'quotaBytes', 'watchers', 'slowWatchers', 'watchEvents', 'leasesExpired',
  'leasesRenewed', 'reads', 'logins', 'sentBytes', 'memoryBytes', 'cpuS', 'startedAtS', 'descriptors',
  'mostDescriptors', 'receivesSnapshot',
] as const

/** Each bucket is an upper bound in milliseconds, and the number of all measurements up to that bound. */
const histogram = z.object({ buckets: list(z.tuple([amount, amount]), 40), sumMs: amount })

/** One reading of a member's Prometheus metrics. */
export const metricsSchema = z.object({
  atMs: time,
  figures: z.object(Object.fromEntries(figureNames.map((name) => [name, amount])) as Record<Figure, typeof amount>),
  disk: z.object({ fsync: histogram, commit: histogram }),
  /** The failed requests since the start, by their method and their status in gRPC. */
  failures: list(z.object({ method: word, status: word, count: amount }), 100).optional(),
})

/** The TCP connections between a member and one address, during the sample. */
const traffic = z.object({
  address,
  connections: amount,
  /** Connections that were opened during the sample. */
  opened: amount,
  receivedBytes: amount,
  sentBytes: amount,
  queuedBytes: amount,
  segments: amount,
  /** The TCP segments that were lost and sent again. */
  resent: amount,
  /** The segments that were sent again since the connections were opened. */
  resentEver: amount.default(0),
  roundTripMs: amount,
})

/** The load of one host during the sample. Counters hold their growth in that time, except those in `sinceStart`. */
export const sampleSchema = z.object({
  seconds: z.number().min(0.1).max(1e6),
  cores: amount,
  busyShare: amount,
  /** The share of the processor time that the hypervisor has taken. */
  stolenShare: amount,
  memoryBytes: amount,
  availableBytes: amount,
  freeDiskBytes: amount.optional(),
  /** All that was read and written on the disk with the data, if that disk is known. */
  deviceBytes: amount.optional(),
  etcd: z
    .object({
      runMs: amount,
      /** The time in which etcd's threads were runnable, but had no processor. */
      waitMs: amount,
      /** The share of the cgroup's periods in which a CPU quota has stopped etcd. */
      throttledShare: amount,
      /** The share of the moments at which a thread waited for the disk. */
      blockedShare: amount,
      isSuspended: z.boolean(),
      majorFaults: amount,
      swapBytes: amount,
      memoryLimitBytes: amount.optional(),
      memoryLimitHits: amount,
      writtenBytes: amount,
      descriptors: z.object({ used: amount, limit: amount }).optional(),
      sinceStart: z.object({ waitMs: amount, throttledMs: amount }),
    })
    .optional(),
  /** The other programs that have used most. */
  programs: list(z.object({ name: word, cpuMs: amount, diskBytes: amount, memoryBytes: amount }), 9),
  clients: list(traffic, 100),
  peers: list(traffic.extend({ peer: is.name }), 100),
})

// oxfmt-ignore
const gaps = [
  'host', 'sample', 'metrics', 'ss', 'log', 'log-sampled', 'log-searched-partly', 'log-begins-late', 'system-log',
  'wal', 'history', 'log-level', 'ports',
] as const

const hostSchema = z.object({
  name: is.name,
  version: is.version.optional(),
  /** `silent`: its process runs, but is not healthy, and does not report a missing leader. */
  member: z.literal(['serves', 'no-leader', 'silent', 'stopped', 'unknown']),
  /** Bounds for how far the host's clock is ahead of the controller's. */
  clock: z.object({ leastMs: z.number(), mostMs: z.number() }).optional(),
  /** What could not be read. */
  gaps: list(z.literal(gaps), 20),
  logLines: amount,
  /** Before this time, the events are incomplete. */
  completeFromMs: time,
  /** Absent in recordings of 1.1.0 and earlier. */
  hasVolatileJournal: z.boolean().optional(),
  /** etcd-deploy logs in to this member with root's password. Absent in recordings of 1.3.0 and earlier. */
  usesPassword: z.boolean().optional(),
  /** The members without clients whose client port this host could not reach. */
  blockedPorts: list(is.name, 50).optional(),
  /** The serving members whose peer port this host could not reach. Absent in recordings of 1.3.0 and earlier. */
  blockedPeers: list(is.name, 50).optional(),
  events: list(eventSchema, 50_000),
  sample: sampleSchema.optional(),
  /** etcd's metrics at the start of the sample. `after` has those at its end. */
  before: metricsSchema.optional(),
  after: metricsSchema.optional(),
})

/** The writes of one client below one prefix. */
const writer = z.object({
  client: word.optional(),
  prefix,
  requests: amount,
  bytes: amount,
  puts: amount,
  distinctKeys: amount,
  /** The puts with a lease. */
  leased: amount,
  deletes: amount,
  logins: amount,
})

/** Who writes what, according to the write-ahead log. */
export const walSchema = z.object({
  /** The part of the sample's writes that was read. */
  share: z.number().gt(0).max(1),
  seconds: z.number().min(0.1),
  /** The writes during the sample. */
  now: list(writer, 100),
  /** The last writes before the sample. The WAL has no times. */
  earlier: list(writer, 100),
  /** The leases that were granted and have not been revoked, grouped by raft term and TTL. */
  leases: list(z.object({ term: amount, ttlS: amount, count: amount }), 100),
})

/** A run of etcd-deploy, from the history of commands. */
const command = z.object({
  atMs: time,
  endedMs: time.optional(),
  command: is.matching(/^[a-z-]{1,20}(?: [a-z-]{1,20})?$/),
  allowsDowntime: z.boolean().optional(),
})

export const recordingSchema = z.object({
  v: z.literal(1),
  type: z.literal('diagnose-recording'),
  sinceMs: time,
  untilMs: time,
  sampled: z.object({ fromMs: time, toMs: time }),
  hosts: list(hostSchema, 50),
  wal: walSchema.optional(),
  /** If absent, all hosts are voters. A voter that is not in the inventory has its member ID as the name. */
  voters: list(word, 100).optional(),
  /** In a cluster without quorum: the voters that were added, but have never started. */
  unstarted: list(word, 100).optional(),
  /** The alarm NOSPACE is active. */
  isOutOfSpace: z.boolean(),
  /** The members with the alarm CORRUPT. The list is empty if etcd names none. */
  corrupt: list(word, 100).optional(),
  /** etcd's auto-compaction is on. */
  compactsItself: z.boolean(),
  /** The machines to which the inventory delivers the certificate of a client. */
  deliveries: list(z.object({ client: word, machine: word }), 10_000),
  /** The addresses of clients that a command has recently locked out. Absent in recordings of 1.2.0 and earlier. */
  cutOffClients: list(address, 10_000).optional(),
  /** The end of the first `up`, if the history begins with it. */
  createdAtMs: time.optional(),
  /** The commands of the period, preceded by the last one before it, which may have stopped the cluster. */
  history: list(command, 1000),
})

export type Recording = z.infer<typeof recordingSchema>
export type HostRecord = Recording['hosts'][number]
export type Gap = HostRecord['gaps'][number]
export type LogEvent = z.infer<typeof eventSchema>
export type EventKind = LogEvent['kind']
export type Metrics = z.infer<typeof metricsSchema>
export type Figure = (typeof figureNames)[number]
export type RecordedSample = z.infer<typeof sampleSchema>
export type Traffic = z.infer<typeof traffic>
export type Wal = z.infer<typeof walSchema>
export type RecordedWriter = z.infer<typeof writer>
