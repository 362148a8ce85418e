import type { Cause, Suspect } from '../../cause.ts'

/** The logs alone make one cut link look like a paused host, or like packet loss. */
export const peerPortBlocked: Cause = {
  finding: 'peer-port-blocked',
  // A member may end between the sample and the test of its port.
  victimOf: ['file-limit', 'member-crashed', 'member-stopped'],
  find: ({ hosts, now }) =>
    hosts.flatMap(({ name, blockedPeers = [] }) =>
      blockedPeers.map((peer): Suspect => ({
        span: now,
        hosts: [name, peer],
        certainty: 'certain',
        message: `${name} cannot connect to the peer port of ${peer}`,
        evidence: [
          'both members have a leader, but have lost connections to each other',
          'a new connection failed too',
        ],
        next: [
          `look for a rule against outgoing connections on ${name}, and against incoming ones on ${peer}: nft list ruleset, or iptables -nvL`,
        ],
      })),
    ),
  next: () => [
    'otherwise check the peer address, the routes, and the network between the hosts (security group, switch)',
  ],
}
