import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { notAskedText, type Span } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { archiveOnHosts } from '../archive.ts'
import { readListing } from '../backups/read-backups.ts'
import { farRevisions, readEra, readEras, type Era, type PresentCluster } from '../eras.ts'
import { marksOf } from '../moments.ts'

/** The revisions that a restore has skipped. */
export interface Jump extends Span {
  /** The cluster that had the revisions before. Null if the hosts have nothing of it. */
  earlierClusterId: string | null
}

/** What the hosts keep of a serving cluster and of those before it. Their journals read like a single one. */
export class Timeline {
  /** The oldest first. */
  readonly eras: readonly Era[]
  readonly present: Era
  /** A suffix for messages about missing data, which names the hosts that could not be read. */
  readonly doubt: string
  /** The present era and its predecessors, the newest first. It ends at a restore that did not raise the revision. */
  readonly line: Era[] = []
  /** The newest first. */
  readonly jumps: Jump[] = []

  constructor(eras: readonly Era[], present: Era, doubt: string) {
    this.eras = eras
    this.present = present
    this.doubt = doubt
    for (let era: Era | undefined = present; era !== undefined;) {
      const { first, isRestored, beginMs }: Era = era
      this.line.push(era)
      era = eras.findLast((each) => each.beginMs <= beginMs && each.last + farRevisions <= first)
      const from = (era?.last ?? 1) + 1
      // If the restored cluster's first backup is gone, assume that the restore raised the revision by the usual
      // amount.
      const to = isRestored ? first : Math.min(first, from - 1 + 2 * farRevisions)
      if (era !== undefined || (isRestored && first > farRevisions))
        this.jumps.push({ from, to, earlierClusterId: era?.clusterId ?? null })
    }
  }

  get spans(): Span[] {
    return this.line.flatMap(({ journal }) => journal.spans)
  }

  /** Both revisions must be in one of the spans. */
  events(from: number, to: number): AsyncGenerator<KeyEvent[]> {
    return (this.line.find(({ first }) => first <= from) ?? this.present).journal.events(from, to)
  }

  async marks(span: Span): Promise<TimeMark[]> {
    return (await Promise.all(this.line.map((era) => marksOf(era, span)))).flat()
  }

  /** The span of `count` revisions that ends with `to`. Those of a jump do not count. */
  lastRevisions(count: number, to: number): Span {
    let from = to - count + 1
    for (const jump of this.jumps) if (from <= jump.to && jump.from <= to) from -= Math.min(to, jump.to) - jump.from + 1
    // Revision 1 is the empty cluster.
    return { from: Math.max(2, from), to }
  }

  withoutJumps(spans: readonly Span[]): Span[] {
    let rest = [...spans]
    for (const jump of this.jumps)
      rest = rest
        .flatMap(({ from, to }) => [
          { from, to: Math.min(to, jump.from - 1) },
          { from: Math.max(from, jump.to + 1), to },
        ])
        .filter(({ from, to }) => from <= to)
    return rest
  }
}

export async function readTimeline(session: Session, cluster: Required<PresentCluster>): Promise<Timeline> {
  const { backups = [], unread = [] } = session.cluster.backup === undefined ? {} : await readListing(session)
  const archive = archiveOnHosts(session, backups)
  const eras = await readEras(session, archive, cluster)
  const present =
    eras.find(({ clusterId }) => clusterId === cluster.clusterId) ?? (await readEra(archive, cluster.clusterId))
  const notAsked = new Set([...unread.map(({ host }) => host), ...present.journal.notAsked])
  return new Timeline(eras, present, notAskedText([...notAsked]))
}
