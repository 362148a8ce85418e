import { refusedError, usageError } from '#base/errors.ts'
import { timeText } from '#etcd/moment.ts'
import { journalInFiles } from '#features/journal/api.ts'
import { copiedBackups, type Copies } from '#features/past/api.ts'
import { countText } from '#ui/units.ts'

/**
 * The period in which one etcd cluster has served, as far as its off-site copies show. Each restore begins a new one.
 */
export interface ClusterLifetime {
  clusterId: string
  firstMs: number
  lastMs: number
  /** The names of its backups. Each has a state beside it. */
  backups: ReadonlySet<string>
}

/** The lifetime of each etcd cluster among the copies, the latest first. */
export async function readLifetimes(copies: Copies, name: string): Promise<ClusterLifetime[]> {
  // The ID '0' stands for a backup whose cluster is unknown.
  const described = copiedBackups({ name }, copies).filter(
    ({ clusterId, files }) => clusterId !== '0' && files.length > 0,
  )
  const lifetimes: ClusterLifetime[] = []
  for (const [clusterId, backups] of Map.groupBy(described, (backup) => backup.clusterId)) {
    // Ignore damaged segments here, as the restore warns of them later.
    const { segments } = await journalInFiles(copies.files, clusterId, () => {})
    const times = [...backups.map(({ time }) => Date.parse(time)), ...segments.map(({ toMs }) => toMs)]
    lifetimes.push({
      clusterId,
      firstMs: times.reduce((one, other) => Math.min(one, other)),
      lastMs: times.reduce((one, other) => Math.max(one, other)),
      backups: new Set(backups.map((backup) => backup.name)),
    })
  }
  return lifetimes.toSorted((one, other) => other.lastMs - one.lastMs)
}

/**
 * The cluster with this ID and those that came after it. The states of the later ones count, as they have later
 * revocations.
 */
export function withSuccessors(all: readonly ClusterLifetime[], clusterId: string): ClusterLifetime[] {
  const matching = all.find((each) => each.clusterId === clusterId.toLowerCase())
  if (matching !== undefined) return all.filter((each) => each === matching || each.firstMs > matching.lastMs)
  throw usageError(`there is no backup of a cluster with the ID ${clusterId}`, all.map(choiceText))
}

/**
 * Refuses if another cluster was serving at the same time as the selected one, so that the user must choose. After a
 * restore drill, for example, the drill's state is the newest although production has kept running.
 */
export function refuseOverlap(all: readonly ClusterLifetime[], selectedLifetime: ClusterLifetime): void {
  const rivals = all.filter((each) => each === selectedLifetime || each.lastMs > selectedLifetime.firstMs)
  if (rivals.length === 1) return
  throw refusedError({
    code: 'clusters-overlap',
    message: `the copies are of ${rivals.length} clusters that served at the same time, as after a drill, so you must choose one`,
    next: rivals.map(choiceText),
  })
}

function choiceText({ clusterId, firstMs, lastMs, backups }: ClusterLifetime): string {
  return `add --cluster-id ${clusterId} for the cluster with copies from ${timeText(firstMs)} to ${timeText(lastMs)} (${countText(backups.size, 'backup')})`
}
