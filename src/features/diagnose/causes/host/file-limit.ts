import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount } from '../../facts.ts'
import { descriptorsOf } from '../../signs/descriptors.ts'
import { bursts, during } from '../../spans.ts'
import { untilBack } from '../../symptoms/downtimes.ts'
import { amountOf, numberText } from '../../wording.ts'

export const fileLimit: Cause = {
  finding: 'file-limit',
  isGrave: true,
  explainedBy: ['connections', 'watchers'],
  find: (facts) =>
    facts.hosts.flatMap((host) => {
      const { name } = host
      const { used, limit, ofClients, isShort } = descriptorsOf(host)
      const logged = facts.on(name, 'no-descriptors')
      return bursts([...logged, ...(isShort ? [facts.now] : [])]).map((burst): Suspect => {
        const hasCrashed = during(facts.on(name, 'exit'), burst, 1000).length > 0
        const isNow = burst.items.includes(facts.now)
        const times = signCount(during(logged, burst))
        const evidence = [
          limit > 0 && `its limit is ${numberText(limit)} now, and it has ${numberText(used)} open`,
          limit > 0 && ofClients !== undefined && `clients have ${amountOf(ofClients, 'connection')} to it now`,
          times > 0 && `it logged "too many open files" ${amountOf(times, 'time')}`,
          hasCrashed && 'it crashed for that reason',
        ]
        const verb = times === 0 ? 'is running' : isNow ? 'has run' : 'ran'
        const message = `etcd on ${name} ${verb} out of file descriptors`
        const span = hasCrashed ? untilBack(facts, name, burst) : burst
        return { span, hosts: [name], certainty: 'certain', message, evidence }
      })
    }),
  next: () => [
    'if the limit is below 65,536, find what has lowered it, such as LimitNOFILE= in a drop-in or prlimit',
    `otherwise, look for a client that leaks connections: ${suggest`exec -- ss -tn`}`,
  ],
}
