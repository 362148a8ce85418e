import type { Segment } from './segment.ts'

/** A range of revisions, with both ends. */
export interface Span {
  from: number
  to: number
}

type Covering = Pick<Segment, 'after' | 'last'>

/** Merges the journal files (segments) of all hosts into ranges of revisions. Between two spans is a gap. */
export function spansOf(segments: readonly Covering[]): Span[] {
  const spans: Span[] = []
  for (const { after, last } of segments
    .filter((each) => each.after < each.last)
    .toSorted((a, b) => a.after - b.after)) {
    const previous = spans.at(-1)
    if (previous !== undefined && after <= previous.to) previous.to = Math.max(previous.to, last)
    else spans.push({ from: after + 1, to: last })
  }
  return spans
}

/**
 * The last revision that a replay can reach from data at `revision`. That is `revision` itself if no span continues it.
 */
export function reachFrom(spans: readonly Span[], revision: number): number {
  return spans.find(({ from, to }) => from - 1 <= revision && revision < to)?.to ?? revision
}

/** A time in which the cluster can be restored to any revision. */
export interface RestorableSpan {
  clusterId: string
  /** The backup with which it begins. */
  backup: string
  /** RFC 3339. */
  fromTime: string
  toTime: string
  fromRevision: number
  toRevision: number
}

interface Backup {
  name: string
  clusterId: string
  time: string
  revision: number
  suspect: string | null
}

/** Lists the periods that can be restored, the newest first. Each needs a backup and a journal that continues it. */
export function restorableSpans(backups: readonly Backup[], all: readonly Segment[]): RestorableSpan[] {
  const ofClusters = [...Map.groupBy(all, ({ clusterId }) => clusterId)].flatMap(([clusterId, segments]) => {
    const spans = spansOf(segments)
    const good = backups
      .filter((backup) => backup.clusterId === clusterId && backup.suspect === null)
      .toSorted((a, b) => a.revision - b.revision || a.time.localeCompare(b.time))
    return [...Map.groupBy(good, ({ revision }) => reachFrom(spans, revision))].flatMap(([toRevision, [first]]) => {
      const toMs = timeOfEnd(segments, toRevision)
      if (first === undefined || toMs === undefined) return []
      const { name: backup, time: fromTime, revision: fromRevision } = first
      const toTime = new Date(Math.max(toMs, Date.parse(fromTime))).toISOString().replace('.000', '')
      return [{ clusterId, backup, fromTime, toTime, fromRevision, toRevision }]
    })
  })
  return ofClusters.toSorted((a, b) => b.toTime.localeCompare(a.toTime))
}

/** The last time at which the cluster had this revision, if a segment ends with it. */
export function timeOfEnd(segments: readonly Segment[], revision: number): number | undefined {
  const times = segments.filter(({ last }) => last === revision).map(({ toMs }) => toMs)
  return times.length === 0 ? undefined : times.reduce((a, b) => Math.max(a, b))
}
