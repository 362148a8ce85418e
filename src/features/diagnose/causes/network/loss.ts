import { suggest } from '#base/suggest.ts'
import type { Cause } from '../../cause.ts'
import { sum } from '../../numbers.ts'
import { commonEnds, linksIn } from '../../signs/links.ts'
import { listText } from '../../wording.ts'

export const packetLoss: Cause = {
  finding: 'packet-loss',
  victimOf: ['member-down'],
  find(facts) {
    // A link that delivers nothing is cut.
    const links = linksIn(facts).filter(({ sentBytes }) => sentBytes > 0)
    const bad = links.filter(({ resent, segments }) => resent >= 2 && resent >= 0.02 * segments)
    if (sum(bad, ({ resent }) => resent) < 6) return []
    const hosts = commonEnds(
      bad,
      links.filter((link) => !bad.includes(link) && link.segments >= 80),
    )
    const evidence = bad.map(
      ({ host, peer, resent, segments }) => `${host} had to repeat ${resent} of ${segments} packets to ${peer}`,
    )
    return [
      {
        span: facts.now,
        hosts,
        certainty: 'likely',
        message: `the network of ${listText(hosts)} loses packets`,
        evidence,
      },
    ]
  },
  next: () => [
    `check the cable, the switch, the firewall and the MTU; for the counters: ${suggest`exec -- ip -s link`}`,
  ],
}
