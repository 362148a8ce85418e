import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf } from '../../facts.ts'
import type { EventKind } from '../../recording.ts'
import { absencesIn, isolationsIn } from '../../signs/absences.ts'
import { bursts, during } from '../../spans.ts'
import { listText } from '../../wording.ts'

export const networkCut: Cause = {
  finding: 'network-cut',
  // oxfmt-ignore
  victimOf: [
    'packet-loss', 'network-slow', 'follower-behind', 'cpu-starved', 'memory-pressure', 'host-paused', 'file-limit',
    'connections', 'peer-rejected', 'other-cluster', 'peer-port-blocked',
  ],
  find(facts) {
    const missed = absencesIn(facts)
      .filter(({ own = [], hasLostConnections }) => hasLostConnections && own.length > 0)
      .map((each) => ({ ...each, text: `${listText(each.missedBy)} lost the connections to ${each.host}, which ran` }))
    const stalls = facts.signs('slow-fsync')
    const isolated = isolationsIn(facts)
      // Members with a stalled disk cannot vote, and two calls in an election are only a tie.
      .filter(
        (each) =>
          during(stalls, each).length === 0 &&
          (each.items.length > 2 || during(facts.leaders, each, 2000).length === 0),
      )
      .map((each) => ({
        ...each,
        text: `${each.host} heard no leader, and called ${countOf(each.items)} elections without success`,
      }))
    return bursts([...isolated, ...missed], 0).map((span): Suspect => {
      const hosts = hostsOf(span.items)
      const has = (kind: EventKind): boolean => during(facts.signs(kind), span, 10_000).length > 0
      const errors = new Set(during(facts.signs('peer-lost'), span).flatMap(({ error }) => error ?? []))
      const evidence = [
        ...new Set(span.items.map(({ text }) => text)),
        errors.size > 0 && `the connections failed with: ${[...errors].join(', ')}`,
        has('link-down') && 'the kernel logged that a network link went down',
      ]
      const message = `the network cut ${listText(hosts)} off from other members`
      // Elections also fail if they need the vote of a member that has never started.
      const victimOf = facts.recording.unstarted === undefined ? [] : (['member-down'] as const)
      return { span, hosts, certainty: 'likely', message, evidence, victimOf }
    })
  },
  next: () => [`look for a change of the firewall or the network; for the present connections: ${suggest`status`}`],
}
