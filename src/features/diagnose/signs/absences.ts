import { hostsOfSigns, type DiagnosisFacts, type LoggedSign } from '../facts.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, spanCovers, during, lengthMs, type Burst, type TimeSpan } from '../spans.ts'
import { possibleDowntimes } from '../symptoms/downtimes.ts'
import { vacancies } from '../symptoms/outages.ts'

/** A time in which a member's process was running, but its peers could not reach it. */
export interface Absence extends TimeSpan {
  host: string
  missedBy: string[]
  /** If false, the peers have only missed its heartbeats as the leader. */
  hasLostConnections: boolean
  /** What the member has logged meanwhile. Undefined if its log is incomplete. */
  own: LoggedSign[] | undefined
}

/** Finds the absences of all members, from what their peers have logged about them. */
export function absencesIn(facts: DiagnosisFacts): Absence[] {
  const isolations = isolationsIn(facts)
  const all = facts.hosts.flatMap((host) => absencesOf(facts, host, isolations))
  // A member that is disconnected, or wakes from a pause, reports all its peers as lost. Ignore its report if more
  // members have lost it at the same time.
  const isOutvoted = (absence: Absence, witness: string): boolean =>
    during(all, absence, 5000).some(
      ({ host, missedBy }) => host === witness && missedBy.length > absence.missedBy.length,
    )
  return all.filter((absence) => !absence.missedBy.every((witness) => isOutvoted(absence, witness)))
}

/** The times in which a member has called elections without success, although enough others were running. */
export function isolationsIn(facts: DiagnosisFacts): Isolation[] {
  const down = facts.hosts.map((host) => possibleDowntimes(facts, host))
  const vacant = vacancies(facts)
  return facts.hosts.flatMap(({ name }, index) =>
    bursts(facts.on(name, 'campaign'), 12_000)
      .filter((span) => span.items.length >= 2 && lengthMs(span) >= 1000)
      // A member that wins after a few attempts was not isolated.
      .filter((span) => !during(facts.leaders, span, 500).some(({ peer }) => peer === name) || span.items.length >= 5)
      // If only the leader had been disconnected, the others would have elected a new one. They did not, so skip it.
      .filter((span) => !vacant.some((each) => each.host === name && spanCovers(each, span)))
      .filter((span) => {
        // For each host, whether its member was running. This one and a majority must have been.
        const wasRunning = down.map((spans) => !spans.some((each) => spanCovers(each, span, 2000)))
        return wasRunning[index] === true && wasRunning.filter(Boolean).length > wasRunning.length / 2
      })
      .map((span) => ({ ...span, host: name })),
  )
}

type Isolation = Burst<LoggedSign> & { host: string }

function absencesOf(facts: DiagnosisFacts, record: HostRecord, isolations: readonly Isolation[]): Absence[] {
  const { name: host } = record
  if (record.gaps.includes('host')) return []
  const down = new Map(facts.hosts.map((each) => [each.name, possibleDowntimes(facts, each)]))
  const hostSigns = facts.all.filter((sign) => sign.host === host && !sign.kind.startsWith('job-'))
  const transfers = facts.withEarlier('transfer')
  // Whether another member has become the leader, without an orderly handover.
  const wasReplaced = (sign: LoggedSign): boolean =>
    during(transfers, sign, 2000).length === 0 && during(facts.leaders, sign, 6000).some(({ peer }) => peer !== host)
  const reconnections = facts.about(host, 'peer-back')
  // The lines in which peers miss this member. Ignore those while either side was down, and those of a peer that was
  // isolated itself.
  const complaints = facts
    .about(host, 'peer-lost', 'leader-lost')
    .filter((sign) => [host, sign.host].every((name) => during(down.get(name) ?? [], sign, 2000).length === 0))
    .filter((sign) => sign.kind === 'peer-lost' || wasReplaced(sign))
    .filter((sign) => !during(isolations, sign, 5000).some((each) => each.host === sign.host && each.items.length > 3))
  return bursts(complaints, 15_000).flatMap(({ fromMs, toMs, items }) => {
    // etcd's prober keeps logging a peer as unhealthy for some seconds after the peer is back.
    const hasJustReturned = reconnections.some(({ atMs }) => atMs < fromMs && toMs < atMs + 6000)
    if (hasJustReturned && items.every(({ kind }) => kind === 'peer-lost')) return []
    const reconnected = reconnections.find(({ atMs }) => atMs >= Math.max(fromMs, toMs - 6000) && atMs < toMs + 40_000)
    const rejoined = hostSigns.find(({ kind, atMs }) => kind === 'leader' && atMs >= fromMs && atMs < toMs + 40_000)
    const span = { fromMs, toMs: reconnected?.atMs ?? rejoined?.atMs ?? toMs }
    // Peers notice an absence late. A request that was in progress on the member shows the full duration.
    const heldRequest = hostSigns.find((sign) => sign.fromMs < fromMs && sign.toMs > span.toMs)
    if (heldRequest !== undefined) Object.assign(span, { fromMs: heldRequest.fromMs, toMs: heldRequest.toMs })
    const hasLostConnections = items.some(({ kind }) => kind === 'peer-lost')
    // If only etcd's health probe of the peer has timed out, that is a single line, and no new connection follows it.
    // Such an absence counts although it has no length.
    const isProbe =
      hasLostConnections && reconnected === undefined && during(down.get(host) ?? [], span, 10_000).length === 0
    if (lengthMs(span) < 500 && !isProbe && !facts.clientsSuffer(span)) return []
    const isLogComplete = record.completeFromMs <= fromMs && !record.gaps.includes('log')
    // Leave out the end of the absence, when the member may already be awake and logging again.
    const meanwhile = hostSigns.filter(
      ({ atMs }) => atMs > fromMs - 500 && atMs < span.toMs - Math.min(2500, lengthMs(span) / 2),
    )
    return [
      { ...span, host, hasLostConnections, missedBy: hostsOfSigns(items), own: isLogComplete ? meanwhile : undefined },
    ]
  })
}
