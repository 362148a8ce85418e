import type { Suspect } from '../cause.ts'
import { hostsOfSigns, longestMs, type DiagnosisFacts, type LoggedSign } from '../facts.ts'
import { ranked } from '../numbers.ts'
import type { LogEvent } from '../recording.ts'
import { bursts } from '../spans.ts'
import { listText, msText } from '../wording.ts'

/**
 * Finds expensive writes of one kind. Every member applies each write, so an expensive write is slow on most members. A
 * write that is slow on one member only points to that host.
 */
export function slowEverywhere(
  facts: DiagnosisFacts,
  operation: LogEvent['operation'],
  describe: (worst?: LoggedSign) => string,
): Suspect[] {
  const applies = facts.trouble.filter(({ kind, operation: each }) => kind === 'slow-request' && each !== 'read')
  const hostsWithLog = facts.hosts.filter(({ logLines }) => logLines > 0).length
  const matching = applies.filter((sign) => sign.operation === operation)
  return bursts(matching, 3000).flatMap((span): Suspect[] => {
    const writesJustBefore = applies.filter(
      (sign) => sign.operation === 'write' && sign.toMs < span.fromMs && sign.toMs > span.fromMs - 5000,
    )
    const hosts = hostsOfSigns(span.items)
    const tookMs = longestMs(span.items)
    if (hosts.length <= hostsWithLog / 2 || tookMs < Math.max(200, 2 * longestMs(writesJustBefore))) return []
    const message = describe(ranked(span.items, (sign) => sign.tookMs)[0])
    const evidence = [`deleting the keys held up all other writes for up to ${msText(tookMs)} on ${listText(hosts)}`]
    return [{ span, hosts: [], certainty: 'likely', message, evidence }]
  })
}
