import { hostsOf, type Facts, type Sign } from '../facts.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, covers, during, lengthMs, type Burst, type Span } from '../spans.ts'
import { possibleDowntimes } from '../symptoms/downtimes.ts'
import { vacancies } from '../symptoms/outages.ts'

/** A time in which other members have missed a member whose process was running. */
export interface Absence extends Span {
  host: string
  missedBy: string[]
  /** Otherwise only its heartbeats as the leader were missed. */
  hasLostConnections: boolean
  /** What the member has logged meanwhile. Undefined if its log is incomplete. */
  own: Sign[] | undefined
}

export function absencesIn(facts: Facts): Absence[] {
  const isolations = isolationsIn(facts)
  const all = facts.hosts.flatMap((host) => absencesOf(facts, host, isolations))
  // A member that is cut off, or wakes up, misses all others. Its word counts less than theirs.
  const isOutvoted = (absence: Absence, witness: string): boolean =>
    during(all, absence, 5000).some(
      ({ host, missedBy }) => host === witness && missedBy.length > absence.missedBy.length,
    )
  return all.filter((absence) => !absence.missedBy.every((witness) => isOutvoted(absence, witness)))
}

/** The times in which a member has called elections without success, although enough others were running. */
export function isolationsIn(facts: Facts): Isolation[] {
  const down = facts.hosts.map((host) => possibleDowntimes(facts, host))
  const vacant = vacancies(facts)
  return facts.hosts.flatMap(({ name }, index) =>
    bursts(facts.on(name, 'campaign'), 12_000)
      .filter((span) => span.items.length >= 2 && lengthMs(span) >= 1000)
      .filter((span) => !during(facts.leaders, span, 500).some(({ peer }) => peer === name) || span.items.length >= 5)
      // If only the leader had been cut off, the others would have elected a new one.
      .filter((span) => !vacant.some((each) => each.host === name && covers(each, span)))
      .filter((span) => {
        const runs = down.map((spans) => !spans.some((each) => covers(each, span, 2000)))
        return runs[index] === true && runs.filter(Boolean).length > runs.length / 2
      })
      .map((span) => ({ ...span, host: name })),
  )
}

type Isolation = Burst<Sign> & { host: string }

function absencesOf(facts: Facts, record: HostRecord, isolations: readonly Isolation[]): Absence[] {
  const { name: host } = record
  if (record.gaps.includes('host')) return []
  const down = new Map(facts.hosts.map((each) => [each.name, possibleDowntimes(facts, each)]))
  const own = facts.all.filter((sign) => sign.host === host && !sign.kind.startsWith('job-'))
  const transfers = facts.withEarlier('transfer')
  const wasReplaced = (sign: Sign): boolean =>
    during(transfers, sign, 2000).length === 0 && during(facts.leaders, sign, 6000).some(({ peer }) => peer !== host)
  const returns = facts.about(host, 'peer-back')
  const complaints = facts
    .about(host, 'peer-lost', 'leader-lost')
    .filter((sign) => [host, sign.host].every((name) => during(down.get(name) ?? [], sign, 2000).length === 0))
    .filter((sign) => sign.kind === 'peer-lost' || wasReplaced(sign))
    .filter((sign) => !during(isolations, sign, 5000).some((each) => each.host === sign.host && each.items.length > 3))
  return bursts(complaints, 15_000).flatMap(({ fromMs, toMs, items }) => {
    // The prober repeats its complaint for a while after the return.
    const hasJustReturned = returns.some(({ atMs }) => atMs < fromMs && toMs < atMs + 6000)
    if (hasJustReturned && items.every(({ kind }) => kind === 'peer-lost')) return []
    const back = returns.find(({ atMs }) => atMs >= Math.max(fromMs, toMs - 6000) && atMs < toMs + 40_000)
    const rejoined = own.find(({ kind, atMs }) => kind === 'leader' && atMs >= fromMs && atMs < toMs + 40_000)
    const span = { fromMs, toMs: back?.atMs ?? rejoined?.atMs ?? toMs }
    // The others notice late. A request that the member had begun tells the whole time.
    const held = own.find((sign) => sign.fromMs < fromMs && sign.toMs > span.toMs)
    if (held !== undefined) Object.assign(span, { fromMs: held.fromMs, toMs: held.toMs })
    const hasLostConnections = items.some(({ kind }) => kind === 'peer-lost')
    // A probe that has timed out is a single line, and no new connection follows it.
    const isProbe = hasLostConnections && back === undefined && during(down.get(host) ?? [], span, 10_000).length === 0
    if (lengthMs(span) < 500 && !isProbe && !facts.hurts(span)) return []
    const isKnown = record.completeFromMs <= fromMs && !record.gaps.includes('log')
    const meanwhile = own.filter(
      ({ atMs }) => atMs > fromMs - 500 && atMs < span.toMs - Math.min(2500, lengthMs(span) / 2),
    )
    return [{ ...span, host, hasLostConnections, missedBy: hostsOf(items), own: isKnown ? meanwhile : undefined }]
  })
}
