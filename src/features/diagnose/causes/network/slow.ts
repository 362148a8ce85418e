import { suggest } from '#base/suggest.ts'
import type { Cause } from '../../cause.ts'
import { judgedLinks } from '../../signs/links.ts'
import { listText, msText } from '../../wording.ts'

export const networkSlow: Cause = {
  finding: 'network-slow',
  explainedBy: ['packet-loss', 'follower-behind', 'write-flood', 'cpu-starved', 'member-down'],
  find(facts) {
    // Delayed acknowledgements alone can add 40 ms.
    const { bad, hosts } = judgedLinks(facts, ({ roundTripMs }) => roundTripMs >= 80)
    if (bad.length === 0 || !facts.clientsSuffer(facts.now)) return []
    const evidence = bad.map(
      ({ host, peer, roundTripMs }) => `a round trip from ${host} to ${peer} takes ${msText(roundTripMs)}`,
    )
    const message = `the network of ${listText(hosts)} is slow or full`
    return [{ span: facts.now, hosts, certainty: 'likely', message, evidence }]
  },
  next: () => [`look for other traffic on that link; for time-outs that suit a long distance: ${suggest`check`}`],
}
