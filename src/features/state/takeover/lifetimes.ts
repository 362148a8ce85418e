import { refusedError, usageError } from '#base/errors.ts'
import { timeText } from '#etcd/moment.ts'
import { journalInFiles } from '#features/journal/api.ts'
import { copiedBackups, type Copies } from '#features/past/api.ts'
import { countText } from '#ui/units.ts'

/** The time in which one etcd cluster has served, as far as its off-site copies show. Each restore forms a new one. */
export interface Lifetime {
  clusterId: string
  firstMs: number
  lastMs: number
  /** The names of its backups. Each has a state beside it. */
  backups: ReadonlySet<string>
}

/** Returns the latest first. */
export async function lifetimesIn(copies: Copies, name: string): Promise<Lifetime[]> {
  const described = copiedBackups({ name }, copies).filter(({ clusterId }) => clusterId !== '0')
  const lifetimes: Lifetime[] = []
  for (const [clusterId, backups] of Map.groupBy(described, (backup) => backup.clusterId)) {
    // The restore warns of damaged segments.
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

/** The states of the clusters that followed this one count too, as they have the later revocations. */
export function withSuccessors(all: readonly Lifetime[], clusterId: string): Lifetime[] {
  const found = all.find((each) => each.clusterId === clusterId.toLowerCase())
  if (found !== undefined) return all.filter((each) => each === found || each.firstMs > found.lastMs)
  throw usageError(`there is no backup of a cluster with the ID ${clusterId}`, all.map(choiceText))
}

/**
 * A drill continues the state of production, so its state is the newest, although production has served on. The copies
 * cannot show which of the two is wanted.
 */
export function refuseOverlap(all: readonly Lifetime[], own: Lifetime): void {
  const rivals = all.filter((each) => each === own || each.lastMs > own.firstMs)
  if (rivals.length === 1) return
  throw refusedError({
    code: 'clusters-overlap',
    message: `the copies are of ${rivals.length} clusters that served at the same time, as after a drill, so you must choose one`,
    next: rivals.map(choiceText),
  })
}

function choiceText({ clusterId, firstMs, lastMs, backups }: Lifetime): string {
  return `add --cluster-id ${clusterId} for the cluster with copies from ${timeText(firstMs)} to ${timeText(lastMs)} (${countText(backups.size, 'backup')})`
}
