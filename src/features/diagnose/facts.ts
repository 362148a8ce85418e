import type { Effects } from './model.ts'
import { highest, ranked, sum } from './numbers.ts'
import type { EventKind, Figure, HostRecord, LogEvent, Recording } from './recording.ts'
import { bursts, during, overlaps, type Burst, type TimeSpan } from './spans.ts'
import { runsIn, type Run } from './symptoms/commands.ts'
import { downtimesOf, type Downtime } from './symptoms/downtimes.ts'
import { leaderlessOf, outagesIn, type Leaderless } from './symptoms/outages.ts'

/** A sign is an event from the log of a host, with that host and the span of time that the event took. */
export type LoggedSign = LogEvent & TimeSpan & { host: string }

/**
 * What `diagnose` knows about a cluster, prepared for the rules in causes/ that look for the reasons of trouble. It is
 * derived from a recording, which has two parts: the hosts' logs of the examined period, and the sample, a measurement
 * of all hosts for about ten seconds.
 */
export class DiagnosisFacts {
  readonly recording: Recording
  readonly hosts: readonly HostRecord[]
  /** The time of the sample. */
  readonly now: TimeSpan
  /** All events, the oldest first, including those just before the examined period. */
  readonly all: readonly LoggedSign[]
  /** The first report of each new leader. */
  readonly leaders: readonly LoggedSign[]
  /** The commands of etcd-deploy that have changed the cluster. */
  readonly runs: readonly Run[]
  /** The times in which a member's process was down or still starting. */
  readonly downtimes: readonly Downtime[]
  /** The times in which a running member had no leader. */
  readonly leaderless: readonly Leaderless[]
  /** The times without a quorum or a leader that the user has not allowed. */
  readonly outages: readonly TimeSpan[]
  /** Such times that the user has allowed. */
  readonly allowedOutages: readonly TimeSpan[]
  /** Slow requests, timeouts and elections, except during planned restarts. */
  readonly trouble: readonly LoggedSign[]
  /** The bursts of `trouble` that are bad enough for `isGrave`. */
  readonly incidents: readonly Burst<LoggedSign>[]
  readonly #planned: readonly TimeSpan[]
  readonly #byKind: ReadonlyMap<EventKind, LoggedSign[]>

  constructor(recording: Recording) {
    this.recording = recording
    this.hosts = recording.hosts
    this.now = recording.sampled
    this.all = recording.hosts
      .flatMap(({ name, events }) => events.map((event) => signOf(name, event)))
      .toSorted((a, b) => a.atMs - b.atMs)
    this.#byKind = Map.groupBy(this.all, ({ kind }) => kind)
    // The `number` of a `leader` event is its raft term, and `peer` is the winner.
    const reportsByTerm = Map.groupBy(this.withEarlier('leader'), ({ number }) => number)
    // A member that rejoins logs the existing leader as new. Count an election only if the winner has logged it, or a
    // majority at once.
    this.leaders = [...reportsByTerm.values()]
      .filter((ofTerm) => ofTerm.some(({ host, peer }) => host === peer) || this.#isMajorityAtOnce(ofTerm))
      .flatMap((ofTerm) => ofTerm.slice(0, 1))
      .filter(({ atMs }) => atMs >= recording.sinceMs)
    this.runs = runsIn(recording)
    this.downtimes = this.hosts.flatMap((host) => downtimesOf(this, host))
    this.leaderless = this.hosts.flatMap((host) => leaderlessOf(this, host))
    const outages = outagesIn(this)
    this.outages = outages.filter(({ isAllowed }) => !isAllowed)
    this.allowedOutages = outages.filter(({ isAllowed }) => isAllowed)
    this.#planned = this.#plannedSpans()
    const requests = this.signs('slow-request', 'slow-answer', 'timeout').filter(
      ({ operation }) => operation !== 'maintenance',
    )
    this.trouble = [...requests, ...this.leaders].filter((sign) => !this.isPlanned(sign))
    // A busy cluster always has some slightly slow requests, which would join all incidents into one. So only those of
    // half a second or more count, and the events without a duration, such as elections.
    const severe = this.trouble.filter(({ tookMs = Infinity }) => tookMs >= 500)
    this.incidents = bursts(severe).filter(({ items }) => isGrave(effectsOf(items)))
  }

  /** The signs of these kinds in the period. */
  signs(...kinds: EventKind[]): LoggedSign[] {
    return this.withEarlier(...kinds).filter(({ atMs }) => atMs >= this.recording.sinceMs)
  }

  /** The signs of these kinds that one host has logged. */
  on(host: string, ...kinds: EventKind[]): LoggedSign[] {
    return this.signs(...kinds).filter((sign) => sign.host === host)
  }

  /** The signs of these kinds that other members have logged about `peer`. */
  about(peer: string, ...kinds: EventKind[]): LoggedSign[] {
    return this.signs(...kinds).filter((sign) => sign.peer === peer && sign.host !== peer)
  }

  /** Like `signs`, but includes the events just before the examined period. */
  withEarlier(...kinds: EventKind[]): LoggedSign[] {
    return kinds.flatMap((kind) => this.#byKind.get(kind) ?? []).toSorted((a, b) => a.atMs - b.atMs)
  }

  /** Counts the trouble during `span`, on one host or on all. Outages count only for the whole cluster. */
  effects(span: TimeSpan, host?: string): Effects {
    const overlapMs = ({ fromMs, toMs }: TimeSpan): number => Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs)
    const outageMs = host === undefined ? sum(during(this.outages, span), overlapMs) : 0
    return { ...effectsOf(this.#troubleIn(span, host)), outageMs }
  }

  /** Whether `span` touches an allowed downtime, or a stop, start or handover that has kept the quorum. */
  isPlanned(span: TimeSpan): boolean {
    return during(this.#planned, span).length > 0
  }

  /**
   * Whether clients have noticed trouble, which is a lower bar than `isGrave`. Under load, one hiccup slows many
   * requests, so slow requests count only if they span several seconds or one is very slow.
   */
  clientsSuffer(span: TimeSpan, host?: string): boolean {
    const trouble = this.#troubleIn(span, host)
    const { elections, timeouts, slowRequests, slowestMs } = effectsOf(trouble)
    const troubledSeconds = new Set(trouble.map(({ atMs }) => Math.floor(atMs / 1000))).size
    return elections + timeouts > 0 || (slowRequests >= 5 && (troubledSeconds >= 4 || slowestMs >= 1000))
  }

  /**
   * Joins the occurrences of a cause from the sample and from the logs. Drops a logged one near the time of the sample
   * if the sample has one too, because both are the same occurrence.
   */
  withPast<T extends { span: TimeSpan }>(sampled: T[], logged: T[]): T[] {
    return [...sampled, ...logged.filter(({ span }) => sampled.length === 0 || !overlaps(span, this.now, 30_000))]
  }

  /**
   * The host whose member has applied the most writes, among those with a reading both before and after the sample. Use
   * it for figures that all members share.
   */
  get newest(): HostRecord | undefined {
    return ranked(
      this.hosts.filter(({ before, after }) => before && after),
      ({ after }) => after?.figures.applied,
    )[0]
  }

  #troubleIn(span: TimeSpan, host: string | undefined): LoggedSign[] {
    return during(this.trouble, span, 1000).filter((sign) => host === undefined || sign.host === host)
  }

  #isMajorityAtOnce(reports: readonly LoggedSign[]): boolean {
    return hostsOfSigns(bursts(reports, 1000)[0]?.items ?? []).length > this.hosts.length / 2
  }

  /** Allowed downtime, and the moments around a stop, a start or a handover that has cost no quorum. */
  #plannedSpans(): TimeSpan[] {
    const ready = this.withEarlier('ready')
    const moments = this.withEarlier('stop', 'start', 'transfer').map(({ kind, host, atMs }) => {
      const end = kind === 'start' ? ready.find((each) => each.host === host && each.atMs >= atMs) : undefined
      return { fromMs: atMs - 500, toMs: Math.min(end?.atMs ?? atMs, atMs + 60_000) + 3000 }
    })
    // An outage shows in the logs for some more seconds, as a request that waits for the quorum is logged only when it
    // times out.
    const allowed = this.allowedOutages.map(({ fromMs, toMs }) => ({ fromMs, toMs: toMs + 8000 }))
    return [...allowed, ...moments.filter((span) => during(this.outages, span).length === 0)]
  }
}

/** Whether trouble is bad enough to count as an incident: clients have failed, or have waited for seconds. */
export function isGrave({ outageMs, elections, timeouts, slowRequests, slowestMs }: Effects): boolean {
  return outageMs + elections > 0 || timeouts >= 3 || slowestMs >= 3000 || (slowRequests >= 20 && slowestMs >= 1000)
}

/** The number of log lines. One sign may stand for several similar lines. */
export function signCount(signs: readonly LoggedSign[]): number {
  return sum(signs, ({ count }) => count)
}

export function longestMs(signs: readonly LoggedSign[]): number {
  return highest(signs, ({ tookMs }) => tookMs)
}

export function hostsOfSigns(signs: readonly { host: string }[]): string[] {
  return [...new Set(signs.map(({ host }) => host))].toSorted()
}

/** The most frequent value of a field. */
export function mostFrequentValue(
  signs: readonly LoggedSign[],
  field: 'prefix' | 'client' | 'address',
): string | undefined {
  const groups = [...Map.groupBy(signs, (sign) => sign[field])].filter(([name]) => name !== undefined)
  return ranked(groups, ([, group]) => signCount(group))[0]?.[0]
}

/** The change of a figure in each second of the sample. It is 0 if that is unknown. */
export function rate(host: HostRecord | undefined, figure: Figure): number {
  const { before, after } = host ?? {}
  if (before === undefined || after === undefined || after.atMs <= before.atMs) return 0
  // A restart between the two readings has reset the counters.
  if (Math.abs(after.figures.startedAtS - before.figures.startedAtS) > 2) return 0
  return (1000 * (after.figures[figure] - before.figures[figure])) / (after.atMs - before.atMs)
}

function signOf(host: string, event: LogEvent): LoggedSign {
  // For `clock-drift`, `tookMs` is the difference between the clocks, and no duration.
  const tookMs = event.kind === 'clock-drift' ? 0 : (event.tookMs ?? 0)
  return { ...event, host, fromMs: Math.max(0, event.atMs - tookMs), toMs: event.atMs }
}

function effectsOf(trouble: readonly LoggedSign[]): Effects {
  const ofKind = (kind: EventKind, signs = trouble): LoggedSign[] => signs.filter((sign) => sign.kind === kind)
  const byHost = [...Map.groupBy(trouble, ({ host }) => host).values()]
  return {
    outageMs: 0,
    elections: ofKind('leader').length,
    timeouts: signCount(ofKind('timeout')),
    // Many requests are logged both as `slow-request` and as `slow-answer`, so take the higher count.
    slowRequests: sum(byHost, (hostSigns) =>
      Math.max(signCount(ofKind('slow-request', hostSigns)), signCount(ofKind('slow-answer', hostSigns))),
    ),
    slowestMs: longestMs(trouble),
  }
}
