import type { Cause, Suspect } from '../../cause.ts'
import { listText } from '../../wording.ts'

/**
 * Uses a connection test, because etcd cannot log clients that never reach it. The finding is not certain: a firewall
 * may block only the other members, on purpose.
 */
export const portBlocked: Cause = {
  finding: 'port-blocked',
  isLatent: true,
  explainedBy: ['network-cut', 'peer-port-blocked', 'host-paused', 'file-limit'],
  find: ({ hosts, now }) =>
    hosts.flatMap(({ name }): Suspect[] => {
      const failed = hosts.filter(({ blockedPorts }) => blockedPorts?.includes(name)).map((host) => host.name)
      if (failed.length === 0) return []
      const evidence = [
        `${listText(failed)} could not connect to its client port`,
        'it has a leader, but no other machine used it during the sample',
      ]
      return [{ span: now, hosts: [name], certainty: 'likely', message: `clients cannot reach ${name}`, evidence }]
    }),
  next: () => ['check that its name resolves, and that routes and firewalls admit the clients to its client port'],
}
