import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../cause.ts'
import { hidesStreamedReads } from '../examined.ts'
import { hostsOfSigns } from '../facts.ts'
import { during } from '../spans.ts'
import { harmIn } from '../symptoms/harm.ts'
import { frequentBursts, unusualWarnings, warningLines, warningText } from '../symptoms/warnings.ts'
import { logsCommand } from '../wording.ts'

/** The fallback: reports every incident, and is dropped for each incident that another cause explains. */
export const noCause: Cause = {
  finding: 'no-cause-found',
  find(facts) {
    const warnings = unusualWarnings(facts)
    const next = facts.hosts.some(hidesStreamedReads)
      ? [
          "etcd logs no streamed reads (RangeStream): look for large lists in your clients' logs, such as kube-apiserver's audit log",
        ]
      : []
    return harmIn(facts).map((span): Suspect => {
      const evidence = [
        ...[...new Set(span.items.flatMap(({ lines }) => lines))].slice(0, 10),
        ...warningLines(during(warnings, span, 2000)),
      ]
      return { span, hosts: [], certainty: 'possible', message: 'no cause found', evidence, next }
    })
  },
  next: (span) => [
    `read the logs of that time: ${logsCommand(span)}`,
    `processors, memory and packet loss can only be measured while it lasts: ${suggest`diagnose`}`,
  ],
}

/**
 * Reports frequent warnings that no rule knows, with one finding for each message (`subject`). Any other finding at the
 * same time replaces this one. `isLatent` says that the warnings do not count as the cause of an incident.
 */
export const unexplainedWarning: Cause = {
  finding: 'unexplained-warning',
  isLatent: true,
  find: (facts) =>
    frequentBursts(facts).map((span) => ({
      span,
      hosts: hostsOfSigns(span.items),
      certainty: 'possible',
      subject: span.items[0]?.message,
      message: `etcd logged ${warningText(span.items[0] ?? {})}, and no rule explains it`,
      evidence: warningLines(span.items),
    })),
  next: (span) => [`read the whole lines: ${logsCommand(span)}`],
}
