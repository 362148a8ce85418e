import { timeText } from '#etcd/moment.ts'
import { rangeStreamSince } from '#etcd/releases/changes.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { volatileJournal } from '#observe/volatile-journal.ts'
import type { ExaminedHost } from './model.ts'
import type { Gap, HostRecord, Recording } from './recording.ts'

/** Describes for the report what was read of one host, and explains each gap: a part that could not be read. */
export function examined(record: HostRecord): ExaminedHost {
  const { name, gaps, logLines, completeFromMs, hasVolatileJournal, events, sample, after } = record
  const from = timeText(completeFromMs)
  const messages: Record<Gap | 'log-suppressed', string> = {
    host: 'the host could not be reached',
    sample: 'the counters of processors, memory, disks and network could not be read',
    metrics: "etcd's metrics could not be read",
    ss: 'the program ss (iproute2) is missing, so addresses of clients and packet loss are unknown',
    log: 'no log of etcd could be read for this period',
    'log-sampled': `the log is too long, and was only sampled before ${from}; narrow it with --since and --until`,
    'log-searched-partly': 'the search for elections and stalls did not reach the start of the period',
    'log-begins-late': `the log has nothing before ${from}`,
    'log-suppressed': 'journald has dropped lines of etcd, because they came too fast',
    'log-level': "etcd's setting log-level hides its starts, stops and elections; remove the setting",
    'system-log': 'only the newest boots, jobs and messages of the kernel were read',
    ports: 'the ports of the other members could not be tested',
    wal: 'the WAL could not be read',
    history: 'the history of etcd-deploy could not be read',
  }
  const codes = [...gaps, ...(events.some(({ kind }) => kind === 'suppressed') ? (['log-suppressed'] as const) : [])]
  const read = logLines > 0 || sample !== undefined || after !== undefined
  const lacksStart = gaps.includes('log') || gaps.includes('log-begins-late')
  // If journald keeps its log only in memory, a reboot may be why the start is missing. Advise storing it on disk.
  const remedy = lacksStart && hasVolatileJournal === true ? [volatileJournal(name)] : []
  const remoteClients = gaps.includes('ss') ? undefined : sample?.clients.filter(({ address }) => !isLoopback(address))
  const hasClients = remoteClients?.some(({ receivedBytes, opened }) => receivedBytes + opened > 0) ?? null
  return {
    name,
    read,
    logLines,
    hasClients,
    hidesStreamedReads: hidesStreamedReads(record),
    gaps: [...codes.map((code) => ({ code, message: messages[code] })), ...remedy],
  }
}

/** The reads of `RangeStream` appear in the metrics, but never in the log. */
export function hidesStreamedReads({ version }: HostRecord): boolean {
  return version !== undefined && atLeast(version, rangeStreamSince)
}

/**
 * Whether the record would show every incident. Gaps in `harmless` hide only causes. The log of a new member begins
 * late, but lacks nothing.
 */
export function isRecordComplete({ gaps, events }: HostRecord): boolean {
  const isNew = events.some(({ kind }) => kind === 'bootstrap')
  const harmless: Gap[] = [
    'ss',
    'ports',
    'wal',
    'history',
    'system-log',
    ...(isNew ? (['log-begins-late'] as const) : []),
  ]
  return gaps.every((gap) => harmless.includes(gap)) && !events.some(({ kind }) => kind === 'suppressed')
}

/**
 * Whether something is missing that may hide an incident, and that the user would not expect. A gap is expected if it
 * follows from the user's log level, or lies before the cluster existed. So is reading a long log only in slices
 * (`log-sampled`): if its search for elections and stalls was incomplete too, that is a separate gap.
 */
export function hasUnexpectedGap({ createdAtMs = 0, untilMs }: Recording, host: HostRecord): boolean {
  // A log level above `info` also hides the line that tells a new member from one that has lost its log in a reboot.
  const hidesBootstrap = host.gaps.includes('log-level') && !host.events.some(({ kind }) => kind === 'boot')
  const expected: Partial<Record<Gap, boolean>> = {
    'log-level': true,
    'log-sampled': true,
    'log-begins-late': hidesBootstrap || host.completeFromMs <= createdAtMs,
    log: untilMs <= createdAtMs,
  }
  return !isRecordComplete({ ...host, gaps: host.gaps.filter((gap) => expected[gap] !== true) })
}
