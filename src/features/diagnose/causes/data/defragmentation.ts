import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { lengthMs } from '../../spans.ts'
import { msText } from '../../wording.ts'

export const defragmentation: Cause = {
  finding: 'defragmentation',
  find: (facts) =>
    facts.hosts.flatMap(({ name, completeFromMs }) => {
      const signs = facts.withEarlier('defrag-begin', 'defrag-end', 'start', 'exit').filter(({ host }) => host === name)
      return signs.flatMap(({ kind, atMs }, index): Suspect[] => {
        const end = signs[index + 1]
        // A begin without an end proves nothing if the log after it is incomplete.
        if (kind !== 'defrag-begin' || (end === undefined && completeFromMs > Math.max(atMs, facts.recording.sinceMs)))
          return []
        const span = { fromMs: atMs, toMs: end?.atMs ?? facts.recording.untilMs }
        const leastMs = facts.effects(span, name).slowRequests > 0 ? 300 : 1000
        if (span.toMs < facts.recording.sinceMs || lengthMs(span) < leastMs) return []
        const evidence = [
          `it could answer no request for ${msText(lengthMs(span))}${end === undefined ? ', and has not finished' : ''}`,
        ]
        const message = `${name} was defragmented while it served clients`
        return [{ span, hosts: [name], certainty: 'certain', message, evidence }]
      })
    }),
  next: () => [`instead of etcdctl defrag, use ${suggest`space --reclaim`}`],
}
