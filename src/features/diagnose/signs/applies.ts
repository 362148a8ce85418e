import type { Suspect } from '../cause.ts'
import { hostsOf, longestMs, type Facts, type Sign } from '../facts.ts'
import { ranked } from '../numbers.ts'
import type { LogEvent } from '../recording.ts'
import { bursts } from '../spans.ts'
import { listText, msText } from '../wording.ts'

/** Every member applies each write. An expensive one is slow on most of them, and a victim only where the cause is. */
export function slowEverywhere(
  facts: Facts,
  operation: LogEvent['operation'],
  describe: (worst?: Sign) => string,
): Suspect[] {
  const applies = facts.trouble.filter(({ kind, operation: each }) => kind === 'slow-request' && each !== 'read')
  const witnesses = facts.hosts.filter(({ logLines }) => logLines > 0).length
  const own = applies.filter((sign) => sign.operation === operation)
  return bursts(own, 3000).flatMap((span): Suspect[] => {
    const others = applies.filter(
      (sign) => sign.operation === 'write' && sign.toMs < span.fromMs && sign.toMs > span.fromMs - 5000,
    )
    const [hosts, tookMs] = [hostsOf(span.items), longestMs(span.items)]
    if (hosts.length <= witnesses / 2 || tookMs < Math.max(200, 2 * longestMs(others))) return []
    const message = describe(ranked(span.items, (sign) => sign.tookMs)[0])
    const evidence = [`deleting the keys held up all other writes for up to ${msText(tookMs)} on ${listText(hosts)}`]
    return [{ span, hosts: [], certainty: 'likely', message, evidence }]
  })
}
