import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { bursts, during } from '../../spans.ts'
import { untilBack } from '../../symptoms/downtimes.ts'
import { clockText } from '../../wording.ts'

export const outOfMemory: Cause = {
  finding: 'out-of-memory',
  find: (facts) =>
    facts.hosts.flatMap(({ name, sample }) => {
      const exits = [...facts.on(name, 'exit', 'start'), ...facts.about(name, 'peer-lost')]
      // The kernel may have killed another etcd, as in a container. Count its line only if this member ended then.
      const kills = facts
        .on(name, 'oom-kill')
        .filter((sign) => sign.name === undefined || (sign.name === 'etcd' && during(exits, sign, 30_000).length > 0))
      const limitBytes = sample?.etcd?.memoryLimitBytes
      return bursts(kills).map(({ fromMs, toMs }): Suspect => ({
        span: untilBack(facts, name, { fromMs, toMs }),
        hosts: [name],
        certainty: 'certain',
        message: `etcd on ${name} was killed for lack of memory`,
        evidence: [
          `the OOM killer ended it at ${clockText(fromMs)}`,
          limitBytes !== undefined && `its cgroup may use ${bytesText(limitBytes)}`,
        ],
      }))
    }),
  next: () => ['raise the limit or add memory, and look for clients that read or watch many keys at once'],
}
