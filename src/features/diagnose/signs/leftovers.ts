import type { Suspect } from '../cause.ts'
import { isGrave, type Facts } from '../facts.ts'
import { highest, ranked } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, during, lengthMs, type Span } from '../spans.ts'

/**
 * Some causes log nothing, and leave only a counter without times. If one host has lost far more time in such a counter
 * than the others, and enough for past trouble in which it has suffered, that is a hint.
 */
export function hintsFromCounter(
  facts: Facts,
  lostMs: (host: HostRecord) => number | undefined,
  describe: (host: string, ownMs: number, othersMs: number) => Pick<Suspect, 'message' | 'evidence'>,
): Suspect[] {
  const [worst, ...others] = ranked(
    facts.hosts.filter((host) => lostMs(host) !== undefined),
    lostMs,
  )
  if (worst === undefined || others.length === 0) return []
  const [ownMs, othersMs] = [lostMs(worst) ?? 0, highest(others, lostMs)]
  if (ownMs < 3000 + 4 * othersMs) return []
  const startedMs = 1000 * (worst.after?.figures.startedAtS ?? 0)
  // Counters of very different ages cannot be compared.
  if (1000 * highest(others, ({ after }) => after?.figures.startedAtS) > (startedMs + facts.now.toMs) / 2) return []
  const own = facts.trouble.filter(({ host, kind }) => host === worst.name || kind === 'leader')
  return bursts(own.filter(({ fromMs }) => fromMs > startedMs))
    .filter((span) => span.fromMs < facts.now.fromMs && ownMs >= lengthMs(span) / 5 && isInvolved(facts, worst, span))
    .map((span) => ({ span, hosts: [worst.name], certainty: 'possible', ...describe(worst.name, ownMs, othersMs) }))
}

/** The present process of this member has had its share of the trouble, or has lost the leadership in it. */
export function isInvolved(facts: Facts, { name, after }: HostRecord, span: Span): boolean {
  if (span.fromMs < 1000 * (after?.figures.startedAtS ?? 0)) return false
  const [own, all] = [facts.effects(span, name), facts.effects(span)]
  if (all.elections > 0) return during(facts.about(name, 'leader-lost'), span, 5000).length > 0
  const share = own.slowRequests >= 10 ? 1 / 4 : 1 / 2
  return isGrave(own) || (facts.hurts(span, name) && own.slowRequests >= share * all.slowRequests)
}

/** A CPU quota also stops a process, even within an fsync, but often and for a short time. */
export function mayBeQuota({ hosts }: Facts, host: string, stoppedMs: number): boolean {
  const throttledMs = hosts.find(({ name }) => name === host)?.sample?.etcd?.sinceStart.throttledMs ?? 0
  return stoppedMs < Math.min(2500, throttledMs)
}
