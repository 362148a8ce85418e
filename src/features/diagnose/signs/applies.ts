import { hostsOf, longestMs, type Facts, type Sign } from '../facts.ts'
import type { LogEvent } from '../recording.ts'
import { bursts, type Burst } from '../spans.ts'

/** Every member applies each write. An expensive one is slow on most of them, and a victim only where the cause is. */
export function slowEverywhere(facts: Facts, operation: LogEvent['operation']): Burst<Sign>[] {
  const applies = facts.trouble.filter(({ kind, operation: each }) => kind === 'slow-request' && each !== 'read')
  const witnesses = facts.hosts.filter(({ logLines }) => logLines > 0).length
  return bursts(
    applies.filter((sign) => sign.operation === operation),
    3000,
  ).filter((burst) => {
    const others = applies.filter(
      (sign) => sign.operation === 'write' && sign.toMs < burst.fromMs && sign.toMs > burst.fromMs - 5000,
    )
    return hostsOf(burst.items).length > witnesses / 2 && longestMs(burst.items) >= Math.max(200, 2 * longestMs(others))
  })
}
