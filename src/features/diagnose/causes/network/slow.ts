import { suggest } from '#base/suggest.ts'
import type { Cause } from '../../cause.ts'
import { commonEnds, linksIn } from '../../signs/links.ts'
import { listText, msText } from '../../wording.ts'

export const networkSlow: Cause = {
  finding: 'network-slow',
  victimOf: ['packet-loss', 'follower-behind', 'write-flood', 'cpu-starved', 'member-down'],
  find(facts) {
    const links = linksIn(facts).filter(({ sentBytes }) => sentBytes > 0)
    // Delayed acknowledgements alone can add 40 ms.
    const bad = links.filter(({ roundTripMs }) => roundTripMs >= 80)
    if (bad.length === 0 || !facts.hurts(facts.now)) return []
    const hosts = commonEnds(
      bad,
      links.filter((link) => !bad.includes(link)),
    )
    const evidence = bad.map(
      ({ host, peer, roundTripMs }) => `a round trip from ${host} to ${peer} takes ${msText(roundTripMs)}`,
    )
    return [
      {
        span: facts.now,
        hosts,
        certainty: 'likely',
        message: `the network of ${listText(hosts)} is slow or full`,
        evidence,
      },
    ]
  },
  next: () => [`look for other traffic on that link; for time-outs that suit a long distance: ${suggest`check`}`],
}
