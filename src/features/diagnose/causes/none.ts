import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../cause.ts'
import { hostsOf, longestMs } from '../facts.ts'
import { during, type Span } from '../spans.ts'
import { msText } from '../wording.ts'

/** Every incident is a suspect of this kind, which any other cause replaces. */
export const noCause: Cause = {
  finding: 'no-cause-found',
  find(facts) {
    const past = facts.incidents.map((span) =>
      unexplained(span, [
        ...hostsOf(span.items).map((host) => {
          const slowestMs = longestMs(span.items.filter((sign) => sign.host === host))
          return slowestMs > 0 && `requests took up to ${msText(slowestMs)} on ${host}`
        }),
        ...hostsOf(during(facts.signs('late-heartbeat'), span)).map((host) => `${host} sent its heartbeats late`),
      ]),
    )
    const lines = facts.hosts.flatMap(({ name, member }) => (member === 'no-leader' ? `${name} has no leader` : []))
    return lines.length === 0 ? past : [...past, unexplained(facts.now, lines)]
  },
  next: () => [`processors, memory and packet loss can only be measured while it lasts: ${suggest`diagnose`}`],
}

function unexplained(span: Span, evidence: Suspect['evidence']): Suspect {
  return { span, hosts: [], certainty: 'possible', message: 'no cause found', evidence }
}
