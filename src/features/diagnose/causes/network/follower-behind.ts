import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, rate, type DiagnosisFacts } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import type { HostRecord, Metrics } from '../../recording.ts'
import { linksIn } from '../../signs/links.ts'
import { bursts, during } from '../../spans.ts'
import { amountOf, numberText } from '../../wording.ts'

/**
 * Finds followers that stay behind the newest member during the sample (the measurement at `facts.now`), or that have
 * needed several snapshots.
 */
export const followerBehind: Cause = {
  finding: 'follower-behind',
  // oxfmt-ignore
  explainedBy: [
    'disk-slow', 'disk-neighbour', 'disk-stall', 'cpu-starved', 'memory-pressure', 'packet-loss', 'host-paused',
    'defragmentation', 'member-down', 'member-crashed', 'file-limit', 'peer-rejected', 'other-cluster',
    'peer-port-blocked',
  ],
  find: (facts) => facts.hosts.flatMap((host) => [...lagging(facts, host), ...snapshots(facts, host)]),
  next: () => [
    'give its link to the leader more bandwidth, or write less; a member that lags cannot stand in for another',
  ],
}

function lagging(facts: DiagnosisFacts, host: HostRecord): Suspect[] {
  const { newest } = facts
  const perS = rate(newest, 'committed')
  // The members are not read at the same instant, so correct the lag by the writes between the readings.
  const lag = (follower: Metrics | undefined, ahead: Metrics | undefined): number =>
    follower && ahead
      ? ahead.figures.committed - follower.figures.committed + (perS * (follower.atMs - ahead.atMs)) / 1000
      : 0
  const lagAtStart = lag(host.before, newest?.before)
  const lagAtEnd = lag(host.after, newest?.after)
  // Ignore a lag of less than three seconds of writes, and one that has shrunk by a fifth during the sample.
  if (lagAtEnd < Math.max(20, 3 * perS) || lagAtEnd < 0.8 * lagAtStart) return []
  const [link] = ranked(
    linksIn(facts).filter(({ peer }) => peer === host.name),
    ({ queuedBytes }) => queuedBytes,
  )
  // A member that receives nothing at all is not lagging but disconnected, which `network-cut` reports.
  if (host.member === 'no-leader' && rate(host, 'committed') === 0 && (link?.sentBytes ?? 0) < 20_000) return []
  const evidence = [
    `it lacked ${amountOf(Math.max(0, lagAtStart), 'entry', 'entries')} at the start of the sample, and ${numberText(lagAtEnd)} at its end`,
    link &&
      link.queuedBytes > 0 &&
      `${link.host} delivered ${bytesText(link.sentBytes)} to it meanwhile, and has ${bytesText(link.queuedBytes)} queued`,
    during(facts.about(host.name, 'buffer-full'), facts.now).length > 0 && 'the leader drops messages to it',
    (host.after?.figures.receivesSnapshot ?? 0) > 0 && 'it is receiving a snapshot',
  ]
  const message = `${host.name} does not catch up with the leader`
  return [{ span: facts.now, hosts: [host.name], certainty: 'certain', message, evidence }]
}

/** Finds members that needed several snapshots from the leader. One is normal for a member that is new or was down. */
function snapshots(facts: DiagnosisFacts, { name }: HostRecord): Suspect[] {
  const sent = bursts(facts.about(name, 'snapshot-sent'), 600_000)
  const starts = facts.on(name, 'start')
  return sent
    .filter((span) => span.items.length >= 3 && during(starts, span, 5000).length === 0)
    .map((span) => ({
      span,
      hosts: [name],
      certainty: 'likely',
      message: `${name} did not catch up with the leader`,
      evidence: [`the leader began ${signCount(span.items)} times to send it the whole database`],
    }))
}
