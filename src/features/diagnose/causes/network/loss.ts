import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import type { DiagnosisFacts } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import { hintsFromCounter } from '../../signs/counter-hints.ts'
import { judgedLinks, linksIn } from '../../signs/links.ts'
import { listText } from '../../wording.ts'

/** A link with fewer packets may have lost none by chance, so it does not clear its hosts. */
const minSegmentsOfGoodLink = 80

/**
 * Finds hosts that lose packets to or from their peers, by the TCP retransmissions: during the sample (the measurement
 * at `facts.now`), or since the connections were opened.
 */
export const packetLoss: Cause = {
  finding: 'packet-loss',
  explainedBy: ['member-down', 'peer-port-blocked'],
  find: (facts) => [...lossDuringSample(facts), ...pastLoss(facts)],
  next: () => [
    `check the cable, the switch and the MTU; for the errors of the interfaces: ${suggest`exec -- ip -s link`}`,
    'if they have none, look for drops in the firewall of the host, with nft list ruleset or iptables -nvL',
  ],
}

function lossDuringSample(facts: DiagnosisFacts): Suspect[] {
  const { bad, hosts } = judgedLinks(
    facts,
    ({ resent, segments }) => resent >= 2 && resent >= 0.02 * segments,
    minSegmentsOfGoodLink,
  )
  if (sum(bad, ({ resent }) => resent) < 6) return []
  const evidence = bad.map(
    ({ host, peer, resent, segments }) => `${host} had to repeat ${resent} of ${segments} packets to ${peer}`,
  )
  const message = `the network of ${listText(hosts)} loses packets`
  return [{ span: facts.now, hosts, certainty: 'likely', message, evidence }]
}

/** Linux waits at least this long before it repeats the last packet. */
const resendMs = 200

/**
 * The counters of retransmissions have no times. Convert them to lost time, and suspect a host of past trouble if it
 * has lost far more than the others.
 */
function pastLoss(facts: DiagnosisFacts): Suspect[] {
  const links = linksIn(facts)
  return hintsFromCounter(
    facts,
    ({ name }) => sum(links, ({ peer, resentEver }) => (peer === name ? resendMs * resentEver : 0)),
    (host, hostMs, othersMs) => ({
      message: `the network lost packets to ${host}`,
      evidence: [
        `the open connections have repeated ${hostMs / resendMs} packets to it, and ${othersMs / resendMs} to others`,
      ],
    }),
  )
}
