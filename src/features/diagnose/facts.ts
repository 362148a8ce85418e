import type { Effects } from './model.ts'
import { highest, ranked, sum } from './numbers.ts'
import type { EventKind, Figure, HostRecord, LogEvent, Recording } from './recording.ts'
import { bursts, during, overlaps, type Burst, type Span } from './spans.ts'
import { runsIn, type Run } from './symptoms/commands.ts'
import { downtimesOf, type Downtime } from './symptoms/downtimes.ts'
import { leaderlessOf, outagesIn, type Leaderless } from './symptoms/outages.ts'

/** An event with its host, and the time that it took. */
export type Sign = LogEvent & Span & { host: string }

/** A recording, prepared for the rules. */
export class Facts {
  readonly recording: Recording
  readonly hosts: readonly HostRecord[]
  /** The time of the sample. */
  readonly now: Span
  /** The oldest first, and also those just before the period. */
  readonly all: readonly Sign[]
  /** The first report of each new leader. */
  readonly leaders: readonly Sign[]
  readonly runs: readonly Run[]
  readonly downtimes: readonly Downtime[]
  readonly leaderless: readonly Leaderless[]
  /** The times without a quorum or a leader that the user has not allowed. */
  readonly outages: readonly Span[]
  readonly allowedOutages: readonly Span[]
  /** What clients have suffered, apart from planned restarts. */
  readonly trouble: readonly Sign[]
  readonly incidents: readonly Burst<Sign>[]
  readonly #planned: readonly Span[]
  readonly #byKind: ReadonlyMap<EventKind, Sign[]>

  constructor(recording: Recording) {
    this.recording = recording
    this.hosts = recording.hosts
    this.now = recording.sampled
    this.all = recording.hosts
      .flatMap(({ name, events }) => events.map((event) => signOf(name, event)))
      .toSorted((a, b) => a.atMs - b.atMs)
    this.#byKind = Map.groupBy(this.all, ({ kind }) => kind)
    const reports = Map.groupBy(this.withEarlier('leader'), ({ number }) => number)
    // A member that returns reports a leader whom the others have had for long. Only a winner or a majority is news.
    this.leaders = [...reports.values()]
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
    // A busy cluster always has some slow requests. They must not join all incidents into one.
    const grave = this.trouble.filter(({ tookMs = Infinity }) => tookMs >= 500)
    this.incidents = bursts(grave).filter(({ items }) => isGrave(effectsOf(items)))
  }

  /** The signs of these kinds in the period. */
  signs(...kinds: EventKind[]): Sign[] {
    return this.withEarlier(...kinds).filter(({ atMs }) => atMs >= this.recording.sinceMs)
  }

  /** Those that a host has logged. */
  on(host: string, ...kinds: EventKind[]): Sign[] {
    return this.signs(...kinds).filter((sign) => sign.host === host)
  }

  /** Those that members have logged about a peer. */
  about(peer: string, ...kinds: EventKind[]): Sign[] {
    return this.signs(...kinds).filter((sign) => sign.peer === peer && sign.host !== peer)
  }

  withEarlier(...kinds: EventKind[]): Sign[] {
    return kinds.flatMap((kind) => this.#byKind.get(kind) ?? []).toSorted((a, b) => a.atMs - b.atMs)
  }

  effects(span: Span, host?: string): Effects {
    const overlapMs = ({ fromMs, toMs }: Span): number => Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs)
    const outageMs = host === undefined ? sum(during(this.outages, span), overlapMs) : 0
    return { ...effectsOf(this.#troubleIn(span, host)), outageMs }
  }

  isPlanned(span: Span): boolean {
    return during(this.#planned, span).length > 0
  }

  /** Whether clients have noticed anything. Load alone is no finding, and under load one hiccup slows many requests. */
  hurts(span: Span, host?: string): boolean {
    const trouble = this.#troubleIn(span, host)
    const { elections, timeouts, slowRequests, slowestMs } = effectsOf(trouble)
    const seconds = new Set(trouble.map(({ atMs }) => Math.floor(atMs / 1000))).size
    return elections + timeouts > 0 || (slowRequests >= 5 && (seconds >= 4 || slowestMs >= 1000))
  }

  /** Adds past occurrences of a cause to its present ones, but none that only describes the present again. */
  withPast<T extends { span: Span }>(present: T[], past: T[]): T[] {
    return [...present, ...past.filter(({ span }) => present.length === 0 || !overlaps(span, this.now, 30_000))]
  }

  /** The member with the newest data, for figures that all members share. */
  get newest(): HostRecord | undefined {
    return ranked(
      this.hosts.filter(({ before, after }) => before && after),
      ({ after }) => after?.figures.applied,
    )[0]
  }

  #troubleIn(span: Span, host: string | undefined): Sign[] {
    return during(this.trouble, span, 1000).filter((sign) => host === undefined || sign.host === host)
  }

  #isMajorityAtOnce(reports: readonly Sign[]): boolean {
    return hostsOf(bursts(reports, 1000)[0]?.items ?? []).length > this.hosts.length / 2
  }

  /** Allowed downtime, and the moments around a stop, a start or a handover that has cost no quorum. */
  #plannedSpans(): Span[] {
    const ready = this.withEarlier('ready')
    const moments = this.withEarlier('stop', 'start', 'transfer').map(({ kind, host, atMs }) => {
      const end = kind === 'start' ? ready.find((each) => each.host === host && each.atMs >= atMs) : undefined
      return { fromMs: atMs - 500, toMs: Math.min(end?.atMs ?? atMs, atMs + 60_000) + 3000 }
    })
    // A request that waits for the quorum is logged when it times out.
    const allowed = this.allowedOutages.map(({ fromMs, toMs }) => ({ fromMs, toMs: toMs + 8000 }))
    return [...allowed, ...moments.filter((span) => during(this.outages, span).length === 0)]
  }
}

export function isGrave({ outageMs, elections, timeouts, slowRequests, slowestMs }: Effects): boolean {
  return outageMs + elections > 0 || timeouts >= 3 || slowestMs >= 3000 || (slowRequests >= 20 && slowestMs >= 1000)
}

export function countOf(signs: readonly Sign[]): number {
  return sum(signs, ({ count }) => count)
}

export function longestMs(signs: readonly Sign[]): number {
  return highest(signs, ({ tookMs }) => tookMs)
}

export function hostsOf(signs: readonly { host: string }[]): string[] {
  return [...new Set(signs.map(({ host }) => host))].toSorted()
}

/** The value of a field that most lines have. */
export function mostly(signs: readonly Sign[], field: 'prefix' | 'client' | 'address'): string | undefined {
  const groups = [...Map.groupBy(signs, (sign) => sign[field])].filter(([name]) => name !== undefined)
  return ranked(groups, ([, group]) => countOf(group))[0]?.[0]
}

/** The change of a figure in each second of the sample. It is 0 if that is unknown. */
export function rate(host: HostRecord | undefined, figure: Figure): number {
  const { before, after } = host ?? {}
  if (before === undefined || after === undefined || after.atMs <= before.atMs) return 0
  if (Math.abs(after.figures.startedAtS - before.figures.startedAtS) > 2) return 0
  return (1000 * (after.figures[figure] - before.figures[figure])) / (after.atMs - before.atMs)
}

function signOf(host: string, event: LogEvent): Sign {
  const tookMs = event.kind === 'clock-drift' ? 0 : (event.tookMs ?? 0)
  return { ...event, host, fromMs: Math.max(0, event.atMs - tookMs), toMs: event.atMs }
}

function effectsOf(trouble: readonly Sign[]): Effects {
  const of = (kind: EventKind, signs = trouble): Sign[] => signs.filter((sign) => sign.kind === kind)
  const byHost = [...Map.groupBy(trouble, ({ host }) => host).values()]
  return {
    outageMs: 0,
    elections: of('leader').length,
    timeouts: countOf(of('timeout')),
    // Many requests are logged in both ways.
    slowRequests: sum(byHost, (own) => Math.max(countOf(of('slow-request', own)), countOf(of('slow-answer', own)))),
    slowestMs: longestMs(trouble),
  }
}
