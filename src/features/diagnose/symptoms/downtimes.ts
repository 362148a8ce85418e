import type { Facts } from '../facts.ts'
import type { HostRecord, LogEvent } from '../recording.ts'
import { bursts, during, lengthMs, overlaps, type Span } from '../spans.ts'
import { runsAt, wasLeftStopped } from './commands.ts'

/** A time from the end of a member's process until the next process has found a leader. */
export interface Downtime extends Span {
  host: string
  /** `unseen`: the log has no end of the earlier process. `new`: the member had no earlier process. */
  began: 'stop' | 'exit' | 'unseen' | 'new'
  /** A command of etcd-deploy has stopped the member. */
  isOurs: boolean
  hasEnded: boolean
}

type Begun = Pick<Downtime, 'fromMs' | 'began'>

/** Includes only what the logs prove, and nothing about a host that was not read. */
export function downtimesOf(facts: Facts, record: HostRecord): Downtime[] {
  const { name: host, member, gaps, completeFromMs, events } = record
  const { sinceMs, untilMs } = facts.recording
  const found: (Begun & Pick<Downtime, 'toMs' | 'hasEnded'>)[] = []
  let [open, hasStarted]: [Begun | undefined, boolean] = [undefined, false]
  for (const { kind, atMs } of events) {
    if (kind === 'stop' || kind === 'exit') {
      open ??= { fromMs: atMs, began: kind }
      hasStarted = false
    } else if (kind === 'start' || kind === 'boot' || kind === 'respawn') {
      const isFirstLine = kind === 'start' && completeFromMs <= sinceMs && !ranBefore(record, atMs)
      open ??= { fromMs: isFirstLine ? Math.min(sinceMs, atMs) : missedSince(facts, host, atMs), began: 'unseen' }
      hasStarted = kind === 'start'
    } else if (kind === 'bootstrap' && open?.began === 'unseen') open.began = 'new'
    else if (open !== undefined && (kind === 'ready' || (kind === 'leader' && hasStarted))) {
      found.push({ ...open, toMs: atMs, hasEnded: true })
      open = undefined
    }
  }
  const isPresent = untilMs >= facts.now.fromMs
  if (isPresent && member === 'stopped')
    open ??= { fromMs: missedSince(facts, host, facts.now.fromMs), began: 'unseen' }
  if (open !== undefined && !(isPresent && member === 'serves')) found.push({ ...open, toMs: untilMs, hasEnded: false })
  // A search that did not finish may have missed the return.
  const provenFromMs = gaps.includes('log-searched-partly') ? completeFromMs : 0
  return found
    .filter(({ fromMs, toMs }) => fromMs >= provenFromMs && toMs >= sinceMs)
    .map((each) => ({ ...each, host, isOurs: isOurs(facts, each) }))
}

/**
 * The times in which the member may have had no ready process. Unlike `downtimesOf`, it assumes the worst: a process
 * without a logged end has ended with its last line, and a host that was not read is down.
 */
export function possibleDowntimes(facts: Facts, { member, events, gaps, completeFromMs }: HostRecord): Span[] {
  const spans: Span[] = []
  let [lastMs, downMs]: [number, number | undefined] = [0, undefined]
  for (const event of events) {
    const { kind, atMs } = event
    if (kind === 'stop' || kind === 'exit' || isRemoval(event)) downMs ??= atMs
    else if (kind === 'start' || kind === 'boot' || kind === 'respawn') downMs ??= lastMs
    else if (kind === 'ready') {
      spans.push({ fromMs: downMs ?? 0, toMs: atMs })
      downMs = undefined
    }
    if (kind !== 'other' && !kind.startsWith('job-')) lastMs = atMs
  }
  // A sampled log may lack the start.
  if (downMs !== undefined && downMs < completeFromMs && member === 'serves')
    spans.push({ fromMs: downMs, toMs: completeFromMs })
  else if (downMs !== undefined || member === 'stopped' || gaps.includes('host'))
    spans.push({ fromMs: downMs ?? lastMs, toMs: facts.now.toMs })
  return spans
}

/** A member that learns of its own removal ends, and logs no stop. */
export function isRemoval({ error }: LogEvent): boolean {
  return error === 'permanently removed from the cluster'
}

/** Longer than a restart or a reboot takes. */
export function isLong(facts: Facts, downtime: Downtime): boolean {
  const hasBooted = during(facts.on(downtime.host, 'boot'), downtime).length > 0
  return !downtime.isOurs && downtime.began !== 'new' && lengthMs(downtime) > (hasBooted ? 300_000 : 15_000)
}

/** Extends the moment of a crash by the election that follows, and until the member is back. */
export function untilBack(facts: Facts, host: string, span: Span): Span {
  const last = during(facts.downtimes, span, 1000).findLast((each) => each.host === host)
  return { fromMs: span.fromMs, toMs: Math.max(span.toMs + 5000, last?.toMs ?? 0) }
}

function isOurs({ runs }: Facts, { fromMs, began }: Begun): boolean {
  return began === 'unseen' ? wasLeftStopped(runs, fromMs) : began === 'stop' && runsAt(runs, fromMs).length > 0
}

/** A start logs some lines before the one that names it. */
function ranBefore({ events }: HostRecord, startMs: number): boolean {
  const lifeMs = events.find(({ kind }) => kind === 'start' || kind === 'ready')?.atMs ?? startMs
  return lifeMs < startMs || events.some(({ kind, atMs }) => atMs < startMs - 5000 && !kind.startsWith('job-'))
}

function missedSince(facts: Facts, host: string, atMs: number): number {
  const complaints = bursts(facts.about(host, 'peer-lost').filter((sign) => sign.atMs <= atMs)).at(-1)
  return complaints !== undefined && overlaps(complaints, { fromMs: atMs, toMs: atMs }, 30_000)
    ? complaints.fromMs
    : atMs
}
