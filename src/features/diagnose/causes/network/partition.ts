import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, hostsOfSigns } from '../../facts.ts'
import type { EventKind } from '../../recording.ts'
import { absencesIn, isolationsIn } from '../../signs/absences.ts'
import { bursts, during } from '../../spans.ts'
import { listText } from '../../wording.ts'

/** Finds members that kept running and logging while their peers lost them, or that called elections in vain. */
export const networkPartition: Cause = {
  finding: 'network-cut',
  // oxfmt-ignore
  explainedBy: [
    'packet-loss', 'network-slow', 'follower-behind', 'cpu-starved', 'memory-pressure', 'host-paused', 'file-limit',
    'connections', 'peer-rejected', 'other-cluster', 'peer-port-blocked',
  ],
  find(facts) {
    const missed = absencesIn(facts)
      .filter(({ own: loggedMeanwhile = [], hasLostConnections }) => hasLostConnections && loggedMeanwhile.length > 0)
      .map((each) => ({ ...each, text: `${listText(each.missedBy)} lost the connections to ${each.host}, which ran` }))
    const stalls = facts.signs('slow-fsync')
    const isolated = isolationsIn(facts)
      // Failed elections do not point to the network if a disk stalled, as its member cannot vote, or if two campaigns
      // ended with a leader, which is only a split vote.
      .filter(
        (each) =>
          during(stalls, each).length === 0 &&
          (each.items.length > 2 || during(facts.leaders, each, 2000).length === 0),
      )
      .map((each) => ({
        ...each,
        text: `${each.host} heard no leader, and called ${signCount(each.items)} elections without success`,
      }))
    return bursts([...isolated, ...missed], 0).map((span): Suspect => {
      const hosts = hostsOfSigns(span.items)
      const has = (kind: EventKind): boolean => during(facts.signs(kind), span, 10_000).length > 0
      const errors = new Set(during(facts.signs('peer-lost'), span).flatMap(({ error }) => error ?? []))
      const evidence = [
        ...new Set(span.items.map(({ text }) => text)),
        errors.size > 0 && `the connections failed with: ${[...errors].join(', ')}`,
        has('link-down') && 'the kernel logged that a network link went down',
      ]
      const message = `the network cut ${listText(hosts)} off from other members`
      // Elections also fail if they need the vote of a member that has never started.
      const explainedBy = facts.recording.unstarted === undefined ? [] : (['member-down'] as const)
      return { span, hosts, certainty: 'likely', message, evidence, explainedBy }
    })
  },
  next: () => [`look for a change of the firewall or the network; for the present connections: ${suggest`status`}`],
}
