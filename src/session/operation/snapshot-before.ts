import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hasQuorum } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import { msLeft, sinceOf, type Since } from '#ui/time-left.ts'
import { secondsText } from '#ui/units.ts'
import { features } from '../feature.ts'
import type { Session } from '../session.ts'

export interface BeforeChange {
  /** The members of which the snapshot is saved. */
  of: Session
  /** By default, the operation needs every host. */
  needs?: 'quorum'
  /** A member whose data may be damaged. */
  without?: string | undefined
  /** A node that the operation removes. */
  leaving?: string | undefined
  /** `--use-backup` must not run the backup job, whatever the inventory sets. */
  hasNoBackups?: true
}

export interface SnapshotFlags {
  /** `--no-snapshot` sets this to false. */
  snapshot?: boolean
  useBackup?: true
}

export function refuseWrongFlags({ snapshot, useBackup }: SnapshotFlags): void {
  if (useBackup === true && snapshot === false)
    throw usageError('--use-backup and --no-snapshot exclude each other', 'leave out one of them')
}

/** Saves a verified snapshot beside the inventory, before a risky change. It is never deleted automatically. */
export async function snapshotBeforeChange(before: BeforeChange, { useBackup }: SnapshotFlags): Promise<void> {
  const { of: session, needs, without } = before
  const { cluster, emit } = session
  const observed = await observeHosts(session)
  // The run will be refused, and each attempt would leave another file.
  if (needs !== 'quorum' && reachedHosts(observed).length < cluster.nodes.length) return
  if (!hasQuorum(cluster, observed)) {
    emit({ type: 'warning', message: 'no snapshot was taken, as the cluster has no quorum' })
    return
  }
  if (useBackup === true) return void (await backUpOnHosts(before, observed))
  const path = join(session.state.snapshotFolder(), snapshotName(cluster))
  const { file } = await takeSnapshot({ ...session, emit: namingUseBackup(emit) }, path, {
    without,
    resumes: true,
    observed,
  })
  emit({ type: 'note', message: `snapshot saved: ${file}` })
}

/** Backs up the data without a download. Returns the backup's name, or undefined if a host keeps a plain snapshot. */
export async function backUpOnHosts(before: BeforeChange, observed: ObservedState): Promise<string | undefined> {
  const { cluster } = before.of
  const { insteadOfSnapshot } = features().find((feature) => feature.insteadOfSnapshot !== undefined) ?? {}
  const hasBackups = cluster.backup !== undefined && before.hasNoBackups !== true
  const backup = hasBackups ? await insteadOfSnapshot?.(before, observed) : undefined
  if (backup !== undefined) return backup
  await (await import('#snapshots/keep-on-host.ts')).keepOnHost(before, observed, snapshotName(cluster))
  return undefined
}

export function snapshotName({ name }: Cluster): string {
  return `${name}-${new Date().toISOString().replaceAll(/[:.]/g, '-')}.db`
}

/** The reverse of `snapshotName`. Returns undefined for any other name. */
export function timeOfSnapshot(cluster: Pick<Cluster, 'name'>, name: string): number | undefined {
  const [, owner, hour, minute, second, ms] =
    /^(.+)-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)-(\d{3})Z\.db$/.exec(name) ?? []
  return (owner === cluster.name && Date.parse(`${hour}:${minute}:${second}.${ms}Z`)) || undefined
}

/**
 * The download is measured for this long before its time is estimated, because compression starts only after some
 * seconds.
 */
const measuredMs = 10_000

/** Suggests `--use-backup` once, if the download of the snapshot will take more than a minute. */
export function namingUseBackup(emit: Emit, now: () => number = Date.now): Emit {
  let since: Since | undefined
  let isNamed = false
  return (event) => {
    emit(event)
    if (event.type !== 'progress' || isNamed) return
    since ??= sinceOf(undefined, event, now())
    const [spentMs, leftMs = 0] = [now() - since.sinceMs, msLeft({ ...event, ...since }, now())]
    if (spentMs < measuredMs || spentMs + leftMs <= 60_000) return
    isNamed = true
    const advice = 'to use a fresh backup on the hosts instead, press Ctrl-C and add --use-backup'
    emit({ type: 'note', message: `the snapshot needs about ${secondsText(leftMs)} more; ${advice}` })
  }
}

/** The snapshots that operations have saved on this controller. */
export function savedOnController({
  cluster,
  state,
}: Pick<Session, 'cluster' | 'state'>): { path: string; timeMs: number }[] {
  const folder = state.snapshotFolder()
  return readdirSync(folder).flatMap((name) => {
    const timeMs = timeOfSnapshot(cluster, name)
    return timeMs === undefined ? [] : [{ path: join(folder, name), timeMs }]
  })
}
