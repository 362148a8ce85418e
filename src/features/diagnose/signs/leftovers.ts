import type { Suspect } from '../cause.ts'
import type { Facts } from '../facts.ts'
import { highest, ranked } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, lengthMs } from '../spans.ts'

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
  return bursts(facts.trouble.filter(({ host, fromMs }) => host === worst.name && fromMs > startedMs))
    .filter((span) => span.fromMs < facts.now.fromMs && lengthMs(span) >= 3000 && ownMs >= lengthMs(span) / 5)
    .filter(
      (span) => facts.effects(span, worst.name).slowRequests >= Math.max(10, facts.effects(span).slowRequests / 4),
    )
    .map((span) => ({ span, hosts: [worst.name], certainty: 'possible', ...describe(worst.name, ownMs, othersMs) }))
}
