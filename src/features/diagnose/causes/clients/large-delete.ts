import type { Cause } from '../../cause.ts'
import { hostsOf, longestMs } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import { slowEverywhere } from '../../signs/applies.ts'
import { belowText, listText, msText } from '../../wording.ts'

export const largeDelete: Cause = {
  finding: 'large-delete',
  victimOf: ['disk-stall', 'disk-slow', 'compaction-pause', 'write-flood'],
  find: (facts) =>
    slowEverywhere(facts, 'delete').map((span) => {
      const [worst] = ranked(span.items, ({ tookMs }) => tookMs)
      return {
        span,
        hosts: [],
        certainty: 'likely',
        message: `${worst?.client ?? 'a client'} deleted many keys at once${belowText(worst?.prefix)}`,
        evidence: [
          `the deletion held up all other writes for up to ${msText(longestMs(span.items))} on ${listText(hostsOf(span.items))}`,
        ],
      }
    }),
  next: () => ['let that client delete some thousand keys at a time'],
}
