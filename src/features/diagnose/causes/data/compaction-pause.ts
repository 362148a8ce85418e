import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns, longestMs, type LoggedSign } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import { bursts, during, lengthMs } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

export const compactionPause: Cause = {
  finding: 'compaction-pause',
  explainedBy: ['disk-slow', 'disk-neighbour', 'disk-stall', 'cpu-starved', 'host-paused', 'defragmentation'],
  find: (facts) =>
    bursts(
      facts.signs('compaction').filter(({ tookMs = 0 }) => tookMs >= 200),
      1000,
    ).flatMap((span): Suspect[] => {
      const within = during(facts.trouble, span)
      const earlier = during(facts.trouble, {
        fromMs: span.fromMs - 1000 - Math.max(3000, lengthMs(span)),
        toMs: span.fromMs - 1000,
      })
      // If requests were as slow just before the compaction, another cause has slowed down both.
      const lostMs = (signs: LoggedSign[]): number => sum(signs, ({ count, tookMs = 0 }) => count * tookMs)
      if (lostMs(within) < 1000 + 3 * lostMs(earlier)) return []
      const evidence = [
        `it took up to ${msText(longestMs(span.items))} on ${listText(hostsOfSigns(span.items))}`,
        `requests took up to ${msText(longestMs(within))} meanwhile, and at most ${msText(Math.max(100, longestMs(earlier)))} just before`,
      ]
      return [{ span, hosts: [], certainty: 'likely', message: 'a compaction held up the requests', evidence }]
    }),
  next: () => ["compact more often, so that each run has less to do, or lower the setting 'compaction-batch-limit'"],
}
