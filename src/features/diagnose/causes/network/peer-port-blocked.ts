import type { Cause, Suspect } from '../../cause.ts'

/** Uses a connection test, because in the logs one broken link looks like a paused host, or like packet loss. */
export const peerPortBlocked: Cause = {
  finding: 'peer-port-blocked',
  // The member may have exited between the sample and the test of its port.
  explainedBy: ['file-limit', 'member-crashed', 'member-stopped'],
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
