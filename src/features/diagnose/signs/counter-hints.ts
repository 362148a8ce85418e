import type { Suspect } from '../cause.ts'
import { isGrave, type DiagnosisFacts } from '../facts.ts'
import { highest, ranked } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, during, lengthMs, type TimeSpan } from '../spans.ts'

/**
 * Finds possible causes of past trouble in a counter of lost time, for causes that log nothing. The counter has no
 * timestamps. A host is suspected if it has lost far more time than the others, enough to explain the trouble, and has
 * suffered from that trouble.
 */
export function hintsFromCounter(
  facts: DiagnosisFacts,
  lostMs: (host: HostRecord) => number | undefined,
  describe: (host: string, hostMs: number, othersMs: number) => Pick<Suspect, 'message' | 'evidence'>,
): Suspect[] {
  const [worst, ...others] = ranked(
    facts.hosts.filter((host) => lostMs(host) !== undefined),
    lostMs,
  )
  if (worst === undefined || others.length === 0) return []
  const hostMs = lostMs(worst) ?? 0
  const othersMs = highest(others, lostMs)
  if (hostMs < 3000 + 4 * othersMs) return []
  const startedMs = 1000 * (worst.after?.figures.startedAtS ?? 0)
  // Counters of very different ages cannot be compared.
  if (1000 * highest(others, ({ after }) => after?.figures.startedAtS) > (startedMs + facts.now.toMs) / 2) return []
  const hostTrouble = facts.trouble.filter(({ host, kind }) => host === worst.name || kind === 'leader')
  return bursts(hostTrouble.filter(({ fromMs }) => fromMs > startedMs))
    .filter((span) => span.fromMs < facts.now.fromMs && hostMs >= lengthMs(span) / 5 && isInvolved(facts, worst, span))
    .map((span) => ({ span, hosts: [worst.name], certainty: 'possible', ...describe(worst.name, hostMs, othersMs) }))
}

/**
 * Whether the member's current process had a large share of the slow requests in `span`, or lost the leadership then.
 */
export function isInvolved(facts: DiagnosisFacts, { name, after }: HostRecord, span: TimeSpan): boolean {
  if (span.fromMs < 1000 * (after?.figures.startedAtS ?? 0)) return false
  const hostEffects = facts.effects(span, name)
  const all = facts.effects(span)
  if (all.elections > 0) return during(facts.about(name, 'leader-lost'), span, 5000).length > 0
  const share = hostEffects.slowRequests >= 10 ? 1 / 4 : 1 / 2
  return (
    isGrave(hostEffects) || (facts.clientsSuffer(span, name) && hostEffects.slowRequests >= share * all.slowRequests)
  )
}

/**
 * Whether a CPU quota can explain a pause. A quota also stops a process, even within an fsync, but often and briefly.
 */
export function mayBeCpuQuota({ hosts }: DiagnosisFacts, host: string, stoppedMs: number): boolean {
  const throttledMs = hosts.find(({ name }) => name === host)?.sample?.etcd?.sinceStart.throttledMs ?? 0
  return stoppedMs < Math.min(2500, throttledMs)
}
