import type { DiagnosisFacts } from '../facts.ts'
import type { HostRecord } from '../recording.ts'
import { bursts, during, lengthMs, type TimeSpan } from '../spans.ts'
import { runsAt } from './commands.ts'

/** A time in which the member on `host` was running, but had no leader. */
export type Leaderless = TimeSpan & { host: string }

/** A time without a quorum or a leader, in which the cluster could not write. */
export interface Outage extends TimeSpan {
  /** The history shows that the user has accepted this downtime. */
  isAllowed: boolean
}

/** A voter without a leader calls an election at least this often, unless its election timeout is extreme. */
const campaignMs = 12_000

/**
 * The times in which a running member had no leader. Leaves out the first start of a new member, which has none until
 * enough others have started.
 */
export function leaderlessOf(facts: DiagnosisFacts, { name: host, member }: HostRecord): Leaderless[] {
  const hostSigns = (...kinds: Parameters<DiagnosisFacts['withEarlier']>) =>
    facts.withEarlier(...kinds).filter((sign) => sign.host === host)
  const ends = hostSigns('leader', 'stop', 'exit', 'start')
  const byEnd = Map.groupBy(hostSigns('leader-lost', 'campaign'), (sign) => ends.find(({ atMs }) => atMs >= sign.atMs))
  const logged = [...byEnd].flatMap(([end, signs]) =>
    bursts(signs, campaignMs).map(({ fromMs, toMs }) => ({
      fromMs,
      toMs: end !== undefined && end.atMs < toMs + campaignMs ? end.atMs : toMs,
    })),
  )
  const { now, recording } = facts
  // If the member has no leader during the measurement (`now`), continue its last logged period. It may have lost its
  // leader only late in the measurement.
  const presentMs = logged.findLast(({ toMs }) => toMs > now.toMs - campaignMs)?.toMs ?? now.fromMs
  const present = member === 'no-leader' && recording.untilMs >= now.fromMs ? [{ ...now, fromMs: presentMs }] : []
  const firstStarts = facts.downtimes.filter((each) => each.host === host && each.began === 'new')
  return bursts([...logged, ...present], 0)
    .filter((span) => span.toMs >= recording.sinceMs && during(firstStarts, span).length === 0)
    .map(({ fromMs, toMs }) => ({ host, fromMs, toMs }))
}

/** Finds the times in which at least half of the voters were down or had no leader. */
export function outagesIn(facts: DiagnosisFacts): Outage[] {
  const { voters = facts.hosts.map(({ name }) => name), sinceMs } = facts.recording
  const down = facts.downtimes.filter(({ began }) => began !== 'new')
  const away = [...down, ...facts.leaderless].filter(({ host }) => voters.includes(host))
  // Cut the time into pieces, within each of which the same voters are away.
  const edges = [...new Set(away.flatMap(({ fromMs, toMs }) => [fromMs, toMs]))].toSorted((a, b) => a - b)
  const pieces = edges.slice(1).map((toMs, index) => ({ fromMs: edges[index] ?? 0, toMs }))
  const piecesWithoutQuorum = pieces.filter((piece) => {
    const isCovered = ({ fromMs, toMs }: TimeSpan): boolean => fromMs <= piece.fromMs && toMs >= piece.toMs
    const missing = new Set(away.filter(isCovered).map(({ host }) => host))
    const remaining = voters.filter((name) => !missing.has(name))
    // If all voters that were read lack a leader, those that were not read probably lack one too.
    const areRemainingUnread = remaining.every((name) => !wasRead(facts, name, piece))
    return remaining.length <= voters.length / 2 || (areRemainingUnread && facts.leaderless.some(isCovered))
  })
  // Ignore gaps below 500 ms: an election takes some milliseconds, and the clocks of the hosts may differ by this much.
  // With one or two voters, however, any downtime is an outage.
  const isReal = (span: TimeSpan): boolean =>
    lengthMs(span) >= 500 || (voters.length < 3 && during(down, span).length > 0)
  return bursts([...piecesWithoutQuorum, ...vacancies(facts)], 0)
    .filter((span) => span.toMs >= sinceMs && isReal(span))
    .map(({ fromMs, toMs }) => {
      const downMeanwhile = during(down, { fromMs, toMs })
      // Allowed: a command with the user's consent was running, or an earlier one had left these members stopped.
      const isAllowed =
        runsAt(facts.runs, fromMs).some(({ allowsDowntime }) => allowsDowntime) ||
        (downMeanwhile.length > 0 && downMeanwhile.every(({ began, isOurs }) => began === 'unseen' && isOurs))
      return { fromMs, toMs, isAllowed }
    })
}

/**
 * The times after a leader has stepped down, in which no other member has taken over. The others then had no quorum
 * either, even if they were paused and logged nothing.
 */
export function vacancies(facts: DiagnosisFacts): Leaderless[] {
  const elected = facts.withEarlier('leader')
  const resignations = facts.withEarlier('leader-lost').filter(({ host, peer }) => host === peer)
  return facts.leaderless.flatMap((span) => {
    const { host, fromMs, toMs } = span
    const hasResigned = resignations.some((sign) => sign.host === host && Math.abs(sign.atMs - fromMs) < 500)
    // Another member may have been elected shortly before this one noticed that it had lost its quorum.
    const successor = elected.find(({ atMs, peer }) => atMs > fromMs - (peer === host ? 0 : campaignMs))
    const end = Math.min(toMs, successor?.atMs ?? toMs)
    return hasResigned && end > fromMs ? [{ host, fromMs, toMs: end }] : []
  })
}

function wasRead({ hosts }: DiagnosisFacts, voter: string, { toMs }: TimeSpan): boolean {
  const host = hosts.find(({ name }) => name === voter)
  if (host === undefined || host.gaps.includes('host') || host.gaps.includes('log')) return false
  return !host.gaps.includes('log-begins-late') || host.completeFromMs < toMs
}
