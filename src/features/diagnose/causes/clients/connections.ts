import type { Cause, Suspect } from '../../cause.ts'
import { busiest } from '../../load.ts'
import { ratio } from '../../numbers.ts'
import { descriptorsOf } from '../../signs/descriptors.ts'
import { numberText } from '../../wording.ts'

/** Finds clients that open connections very fast, or hold very many, during the measurement (`facts.now`). */
export const connections: Cause = {
  finding: 'connections',
  explainedBy: ['login-storm', 'watchers'],
  find: (facts) =>
    facts.hosts.flatMap((host): Suspect[] => {
      const { used, limit, isShort, ofClients = used } = descriptorsOf(host)
      const openedPerS = ratio(busiest(host, 'opened')?.opened ?? 0, host.sample?.seconds ?? 0)
      const isChurn = openedPerS >= 50 && facts.clientsSuffer(facts.now, host.name)
      // Clients are not to blame for a limit that a few hundred connections reach.
      const clientsFillLimit = isShort && ofClients >= Math.max(500, used / 2)
      if (!isChurn && !clientsFillLimit && (busiest(host, 'connections')?.connections ?? 0) < 3000) return []
      const client = busiest(host, isChurn ? 'opened' : 'connections')
      const evidence = [
        facts.on(host.name, 'no-descriptors').length > 0 && 'etcd logged "too many open files"',
        client &&
          `${client.address} has ${numberText(client.connections)} now, and opened ${numberText(client.opened)} during the sample`,
        used > 0 && `etcd uses ${numberText(used)} of ${numberText(limit)} file descriptors`,
      ]
      const message = `clients open too many connections to ${host.name}`
      return [{ span: facts.now, hosts: [host.name], certainty: 'likely', message, evidence }]
    }),
  next: () => ['let that client use one connection for all its requests'],
}
