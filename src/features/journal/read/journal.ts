import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { cleanLine } from '#ui/text.ts'
import { leaseIn, markIn, revisionsIn } from './contents.ts'
import { BrokenSegment, type Segment, type SegmentStore } from './segment.ts'
import { spansOf, type Span } from './spans.ts'

/**
 * The changes of keys that the hosts have saved for one cluster ID, with which a restore reaches a moment between two
 * backups. Each host saves them in files called segments. A segment has the revisions from `after + 1` to `last`, and
 * notes: time marks, and the TTLs of leases. The segments of different hosts overlap, and this class merges them.
 */
export class Journal {
  readonly segments: readonly Segment[]
  /** The ranges of revisions without a gap, the oldest first. */
  readonly spans: readonly Span[]
  /** The hosts whose segments are unknown. */
  readonly notAsked: readonly string[]
  readonly #store: SegmentStore

  constructor(segments: readonly Segment[], store: SegmentStore, notAsked: readonly string[] = []) {
    this.notAsked = notAsked
    this.segments = segments
    this.spans = spansOf(segments)
    this.#store = store
  }

  /** Reads the time marks (pairs of a time and a revision) near a time or a range of revisions, or all of them. */
  marks(near?: { timeMs: number } | Span): Promise<TimeMark[]> {
    if (near === undefined) return this.#marksIn(this.segments)
    if ('from' in near) {
      // A range may begin or end in a gap, or after the newest segment. Widen it to the neighbouring segments, which
      // have the nearest marks.
      const from = Math.min(near.from, (this.spans.findLast((span) => span.from <= near.from)?.to ?? Infinity) + 1)
      const to = Math.max(near.to, (this.spans.find((span) => span.to >= near.to)?.from ?? 0) - 1)
      return this.#marksIn(this.#touching({ from, to }))
    }
    // For each host: the segments that cover the time, and the nearest one on each side.
    const around = [...Map.groupBy(this.segments, ({ node }) => node).values()].flatMap((hostSegments) => {
      // A segment's times come from its file name, where they are rounded down to seconds.
      const earlier = hostSegments
        .filter(({ toMs }) => toMs + 1000 <= near.timeMs)
        .toSorted((a, b) => b.toMs - a.toMs || b.last - a.last)
      const later = hostSegments.filter(({ fromMs }) => fromMs > near.timeMs).toSorted((a, b) => a.fromMs - b.fromMs)
      const during = hostSegments.filter(({ fromMs, toMs }) => fromMs <= near.timeMs && toMs + 1000 > near.timeMs)
      return [...earlier.slice(0, 1), ...during, ...later.slice(0, 1)]
    })
    return this.#marksIn(around)
  }

  /**
   * Yields the leases that any host has noted during these revisions. It reads 12 segments at a time, the oldest first.
   */
  async *leases(span: Span): AsyncGenerator<[id: bigint, ttlS: number][]> {
    const remaining = this.#touching(span).toSorted((a, b) => a.fromMs - b.fromMs)
    while (remaining.length > 0) yield await this.#store.notes('leases', remaining.splice(0, 12), leaseIn)
  }

  /**
   * Yields whole revisions in their order, `from` and `to` included. If a segment is damaged, that of another host
   * takes its place.
   */
  async *events(from: number, to: number, onLease?: (id: bigint, ttlS: number) => void): AsyncGenerator<KeyEvent[]> {
    const broken = new Map<Segment, string>()
    const onNote = (note: string): void => {
      const lease = leaseIn(note)
      if (lease !== undefined) onLease?.(...lease)
    }
    for (let reached = from - 1; reached < to;) {
      // Among the intact segments with the next revision, take the one that reaches furthest.
      const [segment] = this.segments
        .filter((each) => each.after <= reached && reached < each.last && !broken.has(each))
        .toSorted((a, b) => b.last - a.last)
      if (segment === undefined) throw gapAfter(reached, broken, this.notAsked)
      const end = Math.min(to, segment.last)
      try {
        for await (const all of revisionsIn(await this.#store.bytes(segment), onNote)) {
          const events = all.filter(({ modRevision }) => modRevision > reached && modRevision <= end)
          reached = lastOf(events, reached)
          if (events.length > 0) yield events
          if (reached === end) break
        }
        if (reached < end) throw new BrokenSegment(`it ends at revision ${reached}`)
      } catch (error) {
        if (!(error instanceof BrokenSegment)) throw error
        broken.set(segment, error.message)
      }
    }
  }

  /** The segments that overlap this range, or are directly beside it. */
  #touching({ from, to }: Span): Segment[] {
    return this.segments.filter(({ after, last }) => last >= from - 1 && after <= to)
  }

  #marksIn(segments: readonly Segment[]): Promise<TimeMark[]> {
    // Correct the times of a host whose clock is behind.
    return this.#store.notes('marks', segments, (note, { behindMs = 0 }) => {
      const mark = markIn(note)
      return mark && { ...mark, timeMs: mark.timeMs + behindMs }
    })
  }
}

/** Returns a suffix for messages about missing revisions, which names the hosts whose journal could not be read. */
export function notAskedText(hosts: readonly string[]): string {
  return hosts.length === 0 ? '' : `; ${hosts.join(', ')} could not be asked`
}

/** Returns the last revision of the events. Throws if one is skipped, because each revision has at least one event. */
function lastOf(events: readonly KeyEvent[], before: number): number {
  let last = before
  for (const { modRevision } of events) {
    if (modRevision !== last && modRevision !== last + 1) throw new BrokenSegment(`it lacks revision ${last + 1}`)
    last = modRevision
  }
  return last
}

function gapAfter(reached: number, broken: ReadonlyMap<Segment, string>, notAsked: readonly string[]): DeployError {
  const causes = [...broken].slice(-10).map(([{ file }, cause]) => `${file}: ${cleanLine(cause)}`)
  return new DeployError({
    code: 'journal-gap',
    message: `the journal has no intact segment with revision ${reached + 1}${notAskedText(notAsked)}`,
    answered: causes.join('\n') || undefined,
    next: [`it is complete up to --revision ${reached}`, `to see what can be restored: ${suggest`backup list`}`],
  })
}
