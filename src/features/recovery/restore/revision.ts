import { readBackups } from '#features/past/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ClusterRecords } from '#pki/cluster-records.ts'
import { leastRaise } from './amounts.ts'
import type { Situation } from './situation.ts'

/**
 * Returns by how much a restore must raise this revision. Without that, a client that watches from a revision which the
 * cluster has not reached would get no event and no error.
 */
export async function readRevisionRaise(
  { session, observed, store, earlier }: Situation,
  revision: number,
): Promise<number> {
  // The backups are one source among several, and must not keep the cluster from coming back.
  const backups = session.cluster.backup === undefined ? [] : await readBackups(session).catch(() => [])
  // An interrupted run may have stopped the members, which then report no revision. Its raise shows the highest
  // revision that it knew.
  const before = (earlier?.source?.revision ?? 0) + (earlier?.raise ?? 0) - leastRaise
  return raiseAbove(revision, store?.records, [
    highestRevision(withAllPartitions(observed)),
    before,
    ...backups.map((backup) => backup.revision),
  ])
}

/** Returns the raise that puts `revision` by `leastRaise` above every revision that this or an earlier cluster had. */
export function raiseAbove(
  revision: number,
  records: Pick<ClusterRecords, 'closed' | 'formed' | 'etcdRevision'> | undefined,
  known: readonly number[],
): number {
  // Older releases have recorded no revisions. So assume that each cluster in `pki/` but the first came from a restore.
  const restores = (records?.closed.length ?? 0) + (records?.formed === undefined ? 0 : 1) - 1
  const all = [revision, records?.etcdRevision ?? 0, restores * leastRaise, ...known.filter(Number.isSafeInteger)]
  return all.reduce((a, b) => Math.max(a, b)) - revision + leastRaise
}

/** Names both the revision of the source and that of the new cluster, which is far higher. */
export function revisionsText(saved: number | undefined, observed: ObservedState): string {
  if (saved === undefined) return ''
  const current = highestRevision(observed)
  return ` up to revision ${saved}${current > saved ? `, and continues from revision ${current}` : ''}`
}
