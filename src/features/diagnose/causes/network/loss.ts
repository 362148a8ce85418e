import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import type { Facts } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import { hintsFromCounter } from '../../signs/leftovers.ts'
import { judgedLinks, linksIn } from '../../signs/links.ts'
import { listText } from '../../wording.ts'

export const packetLoss: Cause = {
  finding: 'packet-loss',
  victimOf: ['member-down', 'peer-port-blocked'],
  find: (facts) => [...present(facts), ...past(facts)],
  next: () => [
    `check the cable, the switch and the MTU; for the errors of the interfaces: ${suggest`exec -- ip -s link`}`,
    'if they have none, look for drops in the firewall of the host, with nft list ruleset or iptables -nvL',
  ],
}

function present(facts: Facts): Suspect[] {
  const { bad, hosts } = judgedLinks(facts, ({ resent, segments }) => resent >= 2 && resent >= 0.02 * segments, 80)
  if (sum(bad, ({ resent }) => resent) < 6) return []
  const evidence = bad.map(
    ({ host, peer, resent, segments }) => `${host} had to repeat ${resent} of ${segments} packets to ${peer}`,
  )
  const message = `the network of ${listText(hosts)} loses packets`
  return [{ span: facts.now, hosts, certainty: 'likely', message, evidence }]
}

/** Linux waits at least this long before it repeats the last packet. */
const resendMs = 200

function past(facts: Facts): Suspect[] {
  const links = linksIn(facts)
  return hintsFromCounter(
    facts,
    ({ name }) => sum(links, ({ peer, resentEver }) => (peer === name ? resendMs * resentEver : 0)),
    (host, ownMs, othersMs) => ({
      message: `the network lost packets to ${host}`,
      evidence: [
        `the open connections have repeated ${ownMs / resendMs} packets to it, and ${othersMs / resendMs} to others`,
      ],
    }),
  )
}
