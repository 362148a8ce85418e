import type { DiagnosisFacts } from './facts.ts'
import type { TimelineEntry } from './model.ts'
import type { EventKind } from './recording.ts'
import { jobsAround, jobText, type HostJob } from './signs/jobs.ts'
import { bursts, lengthMs, type TimeSpan } from './spans.ts'
import { effectsText, msText } from './wording.ts'

const stopped = 'etcd was stopped'
const started = 'etcd started'

/** The logged events that appear in the timeline: the kind of the event, the kind of its entry, and the text. */
const shown: readonly (readonly [EventKind, TimelineEntry['kind'], string])[] = [
  ['boot', 'host', 'the host booted'],
  ['oom-kill', 'host', 'the OOM killer ended a process'],
  ['disk-error', 'host', 'a disk reported errors'],
  ['link-down', 'host', 'a network link went down'],
  ['stop', 'member', stopped],
  ['exit', 'member', 'etcd ended'],
  ['start', 'member', started],
  ['defrag-begin', 'member', 'a defragmentation began'],
  ['backup', 'member', 'a client saved a snapshot'],
  ['no-space', 'member', 'the database reached its quota'],
]

/**
 * Lists what has happened in the examined period, the oldest first. Hosts run many jobs, so only those near one of the
 * `episodes`, the times of trouble, appear.
 */
export function timelineOf(
  facts: DiagnosisFacts,
  jobs: readonly HostJob[],
  episodes: readonly TimeSpan[],
): TimelineEntry[] {
  const near = new Set(episodes.flatMap((span) => jobsAround(jobs, span)))
  const logged = shown.flatMap(([kind, group, text]) =>
    [...Map.groupBy(facts.signs(kind), ({ host }) => host)].flatMap(([host, signs]) =>
      bursts(signs, 3000).map(({ fromMs, items: [first] }) =>
        entry(fromMs, group, host, first?.name ? `${text} (${first.name})` : text),
      ),
    ),
  )
  const incidents = episodes.flatMap((span) => {
    const effects = effectsText(facts.effects(span))
    const length = msText(Math.max(1000, lengthMs(span)))
    return effects === '' ? [] : entry(span.fromMs, 'incident', null, `${effects} within ${length}`)
  })
  return [
    ...[...Map.groupBy(logged.toSorted(byTime), ({ host }) => host).values()].flatMap(withRestarts),
    ...incidents,
    ...facts.leaders.map(({ atMs, peer, number }) =>
      entry(atMs, 'leader', peer ?? null, `new leader, in term ${number}`),
    ),
    ...[...near].map((job) => entry(job.fromMs, 'job', job.host, jobText(job))),
    ...facts.recording.history
      .filter(({ atMs, endedMs = atMs }) => endedMs >= facts.recording.sinceMs)
      .map(({ atMs, command }) => entry(atMs, 'command', null, `an administrator ran "${command}"`)),
  ].toSorted(byTime)
}

/** Joins a stop and a quick start of one host, so that a rolling restart does not fill the table. */
function withRestarts(entries: readonly TimelineEntry[]): TimelineEntry[] {
  return entries.flatMap((each, index) => {
    if (isRestart(entries[index - 1], each)) return []
    return isRestart(each, entries[index + 1]) ? { ...each, text: 'etcd was restarted' } : each
  })
}

function isRestart(first: TimelineEntry | undefined, second: TimelineEntry | undefined): boolean {
  return first?.text.startsWith(stopped) === true && second?.text === started && byTime(second, first) < 10_000
}

function byTime(a: TimelineEntry, b: TimelineEntry): number {
  return Date.parse(a.time) - Date.parse(b.time)
}

function entry(atMs: number, kind: TimelineEntry['kind'], host: string | null, text: string): TimelineEntry {
  return { time: new Date(atMs).toISOString(), kind, host, text }
}
