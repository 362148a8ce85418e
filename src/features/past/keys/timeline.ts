import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { notAskedText, type Span } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { archiveOnHosts } from '../archive.ts'
import { readListing } from '../backups/read-backups.ts'
import {
  farRevisions,
  readGeneration,
  readGenerations,
  type ClusterGeneration,
  type PresentCluster,
} from '../generations.ts'
import { readTimeMarks } from '../moments.ts'

/** The revisions that a restore has skipped. */
export interface Jump extends Span {
  /** The cluster that had the revisions before. Null if the hosts have nothing of it. */
  earlierClusterId: string | null
}

/**
 * The history of the serving cluster across restores. Each restore begins a new generation: a cluster with a new ID,
 * whose revision it usually raises by a large jump. The hosts save each generation's writes in a journal, and this
 * class presents these journals as a single one.
 */
export class Timeline {
  /** All known generations, the oldest first. */
  readonly generations: readonly ClusterGeneration[]
  readonly present: ClusterGeneration
  /** A suffix for messages about missing data, which names the hosts that could not be read. */
  readonly unreadHostsText: string
  /**
   * The present generation and its predecessors, the newest first, back to a restore that did not raise the revision.
   */
  readonly lineage: ClusterGeneration[] = []
  /** The newest first. */
  readonly jumps: Jump[] = []

  constructor(generations: readonly ClusterGeneration[], present: ClusterGeneration, unreadHostsText: string) {
    this.generations = generations
    this.present = present
    this.unreadHostsText = unreadHostsText
    // Walk back from the present. `first` and `last` are the lowest and highest known revision of a generation.
    for (let generation: ClusterGeneration | undefined = present; generation !== undefined;) {
      const { first, isRestored, beginMs }: ClusterGeneration = generation
      this.lineage.push(generation)
      // The predecessor began earlier, and its revisions end far below this generation's. `farRevisions` is half of the
      // usual jump.
      generation = generations.findLast((each) => each.beginMs <= beginMs && each.last + farRevisions <= first)
      const from = (generation?.last ?? 1) + 1
      // With `isRestored`, a backup from right after the restore shows where the jump has ended. Without that backup,
      // assume at most the usual jump.
      const to = isRestored ? first : Math.min(first, from - 1 + 2 * farRevisions)
      // A restored cluster with a high first revision has jumped, even if nothing is left of its predecessor.
      if (generation !== undefined || (isRestored && first > farRevisions))
        this.jumps.push({ from, to, earlierClusterId: generation?.clusterId ?? null })
    }
  }

  /** The ranges of revisions that the journals have without a gap. */
  get spans(): Span[] {
    return this.lineage.flatMap(({ journal }) => journal.spans)
  }

  /** The changes from one revision to another. Both must be in the same span. */
  events(from: number, to: number): AsyncGenerator<KeyEvent[]> {
    return (this.lineage.find(({ first }) => first <= from) ?? this.present).journal.events(from, to)
  }

  /** Pairs of a time and a revision, from the backups and from the journal near these revisions. */
  async marks(span: Span): Promise<TimeMark[]> {
    return (await Promise.all(this.lineage.map((generation) => readTimeMarks(generation, span)))).flat()
  }

  /** The span of `count` revisions that ends with `to`. Revisions that a restore has skipped do not count. */
  lastRevisions(count: number, to: number): Span {
    let from = to - count + 1
    for (const jump of this.jumps) if (from <= jump.to && jump.from <= to) from -= Math.min(to, jump.to) - jump.from + 1
    // Revision 1 is the empty cluster.
    return { from: Math.max(2, from), to }
  }

  /** Cuts the revisions that restores have skipped out of these spans. */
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
  const generations = await readGenerations(session, archive, cluster)
  const present =
    generations.find(({ clusterId }) => clusterId === cluster.clusterId) ??
    (await readGeneration(archive, cluster.clusterId))
  const notAsked = new Set([...unread.map(({ host }) => host), ...present.journal.notAsked])
  return new Timeline(generations, present, notAskedText([...notAsked]))
}
