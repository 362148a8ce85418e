import type { Cause, Suspect } from '../../cause.ts'
import { busiest } from '../../load.ts'
import { ratio } from '../../numbers.ts'
import { bursts } from '../../spans.ts'
import { numberText } from '../../wording.ts'

export const connections: Cause = {
  finding: 'connections',
  victimOf: ['login-storm', 'watchers'],
  find: (facts) =>
    facts.hosts.flatMap((host) => {
      const { descriptors = 0, mostDescriptors = 0 } = host.after?.figures ?? {}
      const opened = ratio(busiest(host, 'opened')?.opened ?? 0, host.sample?.seconds ?? 0)
      const isChurn = opened >= 50 && facts.hurts(facts.now, host.name)
      const isPresent =
        isChurn ||
        ratio(descriptors, mostDescriptors) >= 0.8 ||
        (busiest(host, 'connections')?.connections ?? 0) >= 3000
      const logged = bursts(facts.on(host.name, 'no-descriptors'))
      const client = busiest(host, isChurn ? 'opened' : 'connections')
      return [...logged, ...(isPresent ? [facts.now] : [])].map((span): Suspect => ({
        span,
        hosts: [host.name],
        certainty: 'likely',
        message: `clients open too many connections to ${host.name}`,
        evidence: [
          logged.length > 0 && 'etcd logged "too many open files"',
          client &&
            `${client.address} has ${numberText(client.connections)} now, and opened ${numberText(client.opened)} during the sample`,
          descriptors > 0 && `etcd uses ${numberText(descriptors)} of ${numberText(mostDescriptors)} file descriptors`,
        ],
      }))
    }),
  next: () => ['let that client use one connection for all its requests'],
}
