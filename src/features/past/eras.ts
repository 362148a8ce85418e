import { DeployError } from '#base/errors.ts'
import type { Moment } from '#etcd/moment.ts'
import type { Journal } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import type { Archive } from './archive.ts'
import type { BackupJson } from './backups/backup-model.ts'

/** What is known of one cluster ID. Each restore ends an era and begins the next one. */
export interface Era {
  clusterId: string
  /** The backups that are not suspect, the newest first. */
  backups: BackupJson[]
  journal: Journal
  /** The lowest and the highest revision that the cluster is known to have had. */
  first: number
  last: number
  /** The first and the last time at which it is known to have served. `endMs` is infinite if it serves now. */
  beginMs: number
  endMs: number
  /** True if the backup that its restore has saved still exists, so `first` is about where the cluster began. */
  isRestored: boolean
}

/** The cluster of the inventory. `revision` is set if it serves. */
export interface PresentCluster {
  clusterId: string
  revision?: number
}

/**
 * A restore raises the revision by 1,000,000,000 or more. Revisions that are half as far apart are of different
 * clusters.
 */
export const farRevisions = 500_000_000

/** Reads the eras of the present cluster and of those with backups, the oldest first. */
export async function readEras(
  { state }: Pick<Session, 'state'>,
  archive: Archive,
  present: PresentCluster | undefined,
): Promise<Era[]> {
  const ids = new Set([...archive.backups, ...(present ? [present] : [])].map(({ clusterId }) => clusterId))
  // Only pki/ knows of the time between a restore and its first backup. A damaged one must not prevent a restore.
  const store =
    ids.size < 2
      ? undefined
      : await state.openPki().catch((error: unknown) => {
          if (!(error instanceof DeployError)) throw error
        })
  const eras: Era[] = []
  for (const id of ids) {
    const era = await readEra(archive, id)
    const formed = [store?.records.formed, ...(store?.records.closed ?? [])].find((each) => each?.clusterId === id)
    const beginMs = Math.min(era.beginMs, Date.parse(formed?.formedAt ?? '') || Date.now())
    const last = id === present?.clusterId ? present.revision : undefined
    eras.push({
      ...era,
      beginMs,
      ...(last !== undefined && { first: Math.min(era.first, last), last, endMs: Infinity }),
    })
  }
  return eras.toSorted((a, b) => a.beginMs - b.beginMs)
}

export async function readEra(archive: Archive, clusterId: string): Promise<Era> {
  const all = archive.backups.filter((each) => each.clusterId === clusterId)
  const journal = await archive.journal(clusterId)
  const [first, last] = extremes([
    ...all.map(({ revision }) => revision),
    ...journal.segments.flatMap((segment) => [segment.after, segment.last]),
  ])
  const [beginMs, endMs] = extremes([
    ...all.flatMap(({ time, isFutureDated }) => (isFutureDated ? [] : Date.parse(time))),
    ...journal.segments.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
  ])
  const [backups, isRestored] = [all.filter(({ suspect }) => suspect === null), all.some(({ restore }) => restore)]
  return { clusterId, backups, journal, first, last, beginMs, endMs, isRestored }
}

/** Finds the cluster that served at a moment. Returns undefined if none is known, or if several fit equally well. */
export function eraAt(eras: readonly Era[], moment: Moment, presentId: string | undefined): Era | undefined {
  const present = eras.find(({ clusterId }) => clusterId === presentId)
  if (moment.kind === 'time') {
    const begun = eras.filter(({ beginMs }) => beginMs <= moment.timeMs)
    const serving = begun.filter(({ endMs }) => endMs >= moment.timeMs)
    return serving.find((era) => era === present) ?? (serving.length > 1 ? undefined : (serving[0] ?? begun.at(-1)))
  }
  const { revision } = moment
  const distanceOf = ({ first, last }: Era): number => Math.max(0, first - revision, revision - last)
  const having = eras.filter((era) => distanceOf(era) === 0)
  if (present === undefined || distanceOf(present) >= farRevisions) {
    const near = having.length > 0 ? having : eras.filter((era) => distanceOf(era) < farRevisions)
    return near.length === 1 || present !== undefined ? near.at(-1) : undefined
  }
  // Prefer the present cluster, because revision numbers can repeat: after `down`, or after a restore with a release
  // that cannot raise the revision.
  const isForeign =
    present.isRestored && (revision < present.first || (revision > present.last && present.endMs === Infinity))
  return (isForeign && having.at(-1)) || present
}

export function warnOfOtherEra({ emit }: Pick<Session, 'emit'>, era: Era, present: Era): void {
  if (era === present) return
  const which = era.beginMs < present.beginMs ? 'an earlier' : 'a later'
  emit({
    type: 'warning',
    code: 'moment-of-other-cluster',
    message: `at that moment ${which} cluster served, so the data is that of ${era.clusterId}, not of ${present.clusterId}`,
  })
}

function extremes(numbers: readonly number[]): [lowest: number, highest: number] {
  return [numbers.reduce((a, b) => Math.min(a, b), Infinity), numbers.reduce((a, b) => Math.max(a, b), -Infinity)]
}
