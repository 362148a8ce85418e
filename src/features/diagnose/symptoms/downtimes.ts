import type { DiagnosisFacts } from '../facts.ts'
import type { HostRecord, LogEvent } from '../recording.ts'
import { bursts, during, lengthMs, overlaps, type TimeSpan } from '../spans.ts'
import { runsAt, wasLeftStopped } from './commands.ts'

/** A time from the end of a member's process until the next process has found a leader. */
export interface Downtime extends TimeSpan {
  host: string
  /**
   * `stop` and `exit`: the log shows that the process was stopped, or has exited. `unseen`: the log has no end of the
   * earlier process. `new`: the member had no earlier process.
   */
  began: 'stop' | 'exit' | 'unseen' | 'new'
  /** A command of etcd-deploy has stopped the member. */
  isOurs: boolean
  hasEnded: boolean
}

type DowntimeStart = Pick<Downtime, 'fromMs' | 'began'>

/**
 * Finds the downtimes of one member that its log proves, in the period that `diagnose` examines (`sinceMs` to
 * `untilMs`). The log's events are complete only from `completeFromMs` on. A `respawn` event means that the kubelet has
 * started a new container, and `bootstrap` that a member has started without data.
 */
export function downtimesOf(facts: DiagnosisFacts, record: HostRecord): Downtime[] {
  const { name: host, member: stateNow, gaps, completeFromMs, events } = record
  const { sinceMs, untilMs } = facts.recording
  const downtimes: (DowntimeStart & Pick<Downtime, 'toMs' | 'hasEnded'>)[] = []
  // The downtime that has begun and not yet ended, and whether a new process has started during it.
  let unfinished: DowntimeStart | undefined = undefined
  let hasStarted: boolean = false
  for (const { kind, atMs } of events) {
    if (kind === 'stop' || kind === 'exit') {
      unfinished ??= { fromMs: atMs, began: kind }
      hasStarted = false
    } else if (kind === 'start' || kind === 'boot' || kind === 'respawn') {
      // If a complete log has nothing before this start, the member was down from the beginning of the period.
      const isFirstLine = kind === 'start' && completeFromMs <= sinceMs && !ranBefore(record, atMs)
      unfinished ??= { fromMs: isFirstLine ? Math.min(sinceMs, atMs) : missedSince(facts, host, atMs), began: 'unseen' }
      hasStarted = kind === 'start'
    } else if (kind === 'bootstrap' && unfinished?.began === 'unseen') unfinished.began = 'new'
    else if (unfinished !== undefined && (kind === 'ready' || (kind === 'leader' && hasStarted))) {
      downtimes.push({ ...unfinished, toMs: atMs, hasEnded: true })
      unfinished = undefined
    }
  }
  const periodReachesNow = untilMs >= facts.now.fromMs
  // `stateNow` was measured during `facts.now`, and says nothing about a period that has ended before.
  if (periodReachesNow && stateNow === 'stopped')
    unfinished ??= { fromMs: missedSince(facts, host, facts.now.fromMs), began: 'unseen' }
  if (unfinished !== undefined && !(periodReachesNow && stateNow === 'serves'))
    downtimes.push({ ...unfinished, toMs: untilMs, hasEnded: false })
  // If the search of the log did not finish, it may have missed the restart that ended an older downtime.
  const provenFromMs = gaps.includes('log-searched-partly') ? completeFromMs : 0
  return downtimes
    .filter(({ fromMs, toMs }) => fromMs >= provenFromMs && toMs >= sinceMs)
    .map((each) => ({ ...each, host, isOurs: isOurs(facts, each) }))
}

/**
 * The times in which the member may have had no ready process. Unlike `downtimesOf`, it assumes the worst: a process
 * without a logged end has ended with its last line, and a host that was not read is down.
 */
export function possibleDowntimes(
  facts: DiagnosisFacts,
  { member, events, gaps, completeFromMs }: HostRecord,
): TimeSpan[] {
  const spans: TimeSpan[] = []
  let lastSeenMs: number = 0
  let downSinceMs: number | undefined = undefined
  for (const event of events) {
    const { kind, atMs } = event
    if (kind === 'stop' || kind === 'exit' || isRemoval(event)) downSinceMs ??= atMs
    else if (kind === 'start' || kind === 'boot' || kind === 'respawn') downSinceMs ??= lastSeenMs
    else if (kind === 'ready') {
      spans.push({ fromMs: downSinceMs ?? 0, toMs: atMs })
      downSinceMs = undefined
    }
    // Events of the host's jobs do not show that etcd was running.
    if (kind !== 'other' && !kind.startsWith('job-')) lastSeenMs = atMs
  }
  // The member serves now, so its start must be in the older part of the log, of which only slices were read.
  if (downSinceMs !== undefined && downSinceMs < completeFromMs && member === 'serves')
    spans.push({ fromMs: downSinceMs, toMs: completeFromMs })
  else if (downSinceMs !== undefined || member === 'stopped' || gaps.includes('host'))
    spans.push({ fromMs: downSinceMs ?? lastSeenMs, toMs: facts.now.toMs })
  return spans
}

/** A member that learns of its own removal exits without logging a stop. */
export function isRemoval({ error }: LogEvent): boolean {
  return error === 'permanently removed from the cluster'
}

/** Whether a downtime that etcd-deploy has not caused is longer than a restart (15 s) or a reboot (5 min) takes. */
export function isLongDowntime(facts: DiagnosisFacts, downtime: Downtime): boolean {
  const hasBooted = during(facts.on(downtime.host, 'boot'), downtime).length > 0
  return !downtime.isOurs && downtime.began !== 'new' && lengthMs(downtime) > (hasBooted ? 300_000 : 15_000)
}

/** Extends the `span` of a crash by 5 s for the election that follows, or until the member is back if that is later. */
export function untilBack(facts: DiagnosisFacts, host: string, span: TimeSpan): TimeSpan {
  const last = during(facts.downtimes, span, 1000).findLast((each) => each.host === host)
  return { fromMs: span.fromMs, toMs: Math.max(span.toMs + 5000, last?.toMs ?? 0) }
}

function isOurs({ runs }: DiagnosisFacts, { fromMs, began }: DowntimeStart): boolean {
  return began === 'unseen' ? wasLeftStopped(runs, fromMs) : began === 'stop' && runsAt(runs, fromMs).length > 0
}

/**
 * Whether the log shows a process before this start. Ignores the last 5 s: etcd logs some lines before its `start`
 * line.
 */
function ranBefore({ events }: HostRecord, startMs: number): boolean {
  const firstStartMs = events.find(({ kind }) => kind === 'start' || kind === 'ready')?.atMs ?? startMs
  return firstStartMs < startMs || events.some(({ kind, atMs }) => atMs < startMs - 5000 && !kind.startsWith('job-'))
}

/** When the peers began to miss this member, if they still did within 30 s before `atMs`. Otherwise, `atMs`. */
function missedSince(facts: DiagnosisFacts, host: string, atMs: number): number {
  const complaints = bursts(facts.about(host, 'peer-lost').filter((sign) => sign.atMs <= atMs)).at(-1)
  return complaints !== undefined && overlaps(complaints, { fromMs: atMs, toMs: atMs }, 30_000)
    ? complaints.fromMs
    : atMs
}
