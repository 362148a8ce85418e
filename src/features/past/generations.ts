import { DeployError } from '#base/errors.ts'
import type { Moment } from '#etcd/moment.ts'
import type { Journal } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import type { Archive } from './archive.ts'
import type { BackupJson } from './backups/backup-model.ts'

/**
 * One generation of the cluster: what is known of one cluster ID. Each restore begins a new generation, with a new ID.
 */
export interface ClusterGeneration {
  clusterId: string
  /** The backups that are not suspected of damaged data, the newest first. */
  backups: BackupJson[]
  /** The saved log of its writes. */
  journal: Journal
  /** The lowest and the highest revision that the cluster is known to have had. */
  first: number
  last: number
  /** The first and the last time at which it is known to have served. `endMs` is infinite if it serves now. */
  beginMs: number
  endMs: number
  /**
   * True if a restore has begun this generation, and the backup from the end of that restore still exists. `first` is
   * then about its real first revision.
   */
  isRestored: boolean
}

/** The cluster of the inventory. `revision` is set if it serves. */
export interface PresentCluster {
  clusterId: string
  revision?: number
}

/**
 * A restore raises the revision by 1,000,000,000 or more. So two revisions that are at least half of that apart belong
 * to different generations.
 */
export const farRevisions = 500_000_000

/** Reads the generations of the present cluster and of those with backups, the oldest first. */
export async function readGenerations(
  { state }: Pick<Session, 'state'>,
  archive: Archive,
  present: PresentCluster | undefined,
): Promise<ClusterGeneration[]> {
  const ids = new Set([...archive.backups, ...(present ? [present] : [])].map(({ clusterId }) => clusterId))
  // To order several generations, read from `pki/` when each was bootstrapped, which may be before its first backup.
  // Ignore a damaged `pki/`, which must not prevent a restore.
  const store =
    ids.size < 2
      ? undefined
      : await state.openPki().catch((error: unknown) => {
          if (!(error instanceof DeployError)) throw error
        })
  const generations: ClusterGeneration[] = []
  for (const id of ids) {
    const generation = await readGeneration(archive, id)
    const bootstrapRecord = [store?.records.formed, ...(store?.records.closed ?? [])].find(
      (each) => each?.clusterId === id,
    )
    const beginMs = Math.min(generation.beginMs, Date.parse(bootstrapRecord?.formedAt ?? '') || Date.now())
    const presentRevision = id === present?.clusterId ? present.revision : undefined
    generations.push({
      ...generation,
      beginMs,
      ...(presentRevision !== undefined && {
        first: Math.min(generation.first, presentRevision),
        last: presentRevision,
        endMs: Infinity,
      }),
    })
  }
  return generations.toSorted((a, b) => a.beginMs - b.beginMs)
}

export async function readGeneration(archive: Archive, clusterId: string): Promise<ClusterGeneration> {
  const allBackups = archive.backups.filter((each) => each.clusterId === clusterId)
  const journal = await archive.journal(clusterId)
  const [first, last] = extremes([
    ...allBackups.map(({ revision }) => revision),
    ...journal.segments.flatMap((segment) => [segment.after, segment.last]),
  ])
  const [beginMs, endMs] = extremes([
    ...allBackups.flatMap(({ time, isFutureDated }) => (isFutureDated ? [] : Date.parse(time))),
    ...journal.segments.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
  ])
  const backups = allBackups.filter(({ suspect }) => suspect === null)
  const isRestored = allBackups.some(({ restore }) => restore)
  return { clusterId, backups, journal, first, last, beginMs, endMs, isRestored }
}

/** Finds the cluster that served at a moment. Returns undefined if none is known, or if several fit equally well. */
export function generationAt(
  generations: readonly ClusterGeneration[],
  moment: Moment,
  presentId: string | undefined,
): ClusterGeneration | undefined {
  const present = generations.find(({ clusterId }) => clusterId === presentId)
  if (moment.kind === 'time') {
    const started = generations.filter(({ beginMs }) => beginMs <= moment.timeMs)
    const serving = started.filter(({ endMs }) => endMs >= moment.timeMs)
    return (
      serving.find((generation) => generation === present) ??
      (serving.length > 1 ? undefined : (serving[0] ?? started.at(-1)))
    )
  }
  const { revision } = moment
  const distanceOf = ({ first, last }: ClusterGeneration): number => Math.max(0, first - revision, revision - last)
  const containing = generations.filter((generation) => distanceOf(generation) === 0)
  // If the revision is far from the present cluster's, take a generation that has it or is near it.
  if (present === undefined || distanceOf(present) >= farRevisions) {
    const candidates =
      containing.length > 0 ? containing : generations.filter((generation) => distanceOf(generation) < farRevisions)
    return candidates.length === 1 || present !== undefined ? candidates.at(-1) : undefined
  }
  // Prefer the present cluster, because revision numbers can repeat: after `down`, or after a restore with a release
  // that cannot raise the revision. Take another only if the present one certainly never had this revision.
  const isOutsidePresent =
    present.isRestored && (revision < present.first || (revision > present.last && present.endMs === Infinity))
  return (isOutsidePresent && containing.at(-1)) || present
}

export function warnOfOtherGeneration(
  { emit }: Pick<Session, 'emit'>,
  generation: ClusterGeneration,
  present: ClusterGeneration,
): void {
  if (generation === present) return
  const which = generation.beginMs < present.beginMs ? 'an earlier' : 'a later'
  emit({
    type: 'warning',
    code: 'moment-of-other-cluster',
    message: `at that moment ${which} cluster served, so the data is that of ${generation.clusterId}, not of ${present.clusterId}`,
  })
}

function extremes(numbers: readonly number[]): [lowest: number, highest: number] {
  return [numbers.reduce((a, b) => Math.min(a, b), Infinity), numbers.reduce((a, b) => Math.max(a, b), -Infinity)]
}
