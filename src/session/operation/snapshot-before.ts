import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hasQuorum } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import { estimatedMsLeft, sinceOf, type Since } from '#ui/time-left.ts'
import { secondsText } from '#ui/units.ts'
import { features } from '../feature.ts'
import type { Session } from '../session.ts'

/** What an operation, such as an upgrade, requires of the snapshot that is saved before its first change. */
export interface BeforeChange {
  /** The session whose members are to provide the snapshot. */
  of: Session
  /** Set if the operation needs only a quorum. By default, it needs every host. */
  needs?: 'quorum'
  /** A member that must not provide the snapshot, as its data may be damaged. */
  without?: string | undefined
  /** A node that the operation removes. */
  leaving?: string | undefined
  /** `--use-backup` must not run the backup job, whatever the inventory sets. */
  hasNoBackups?: true
}

export interface SnapshotFlags {
  /** `--no-snapshot` sets this to false. */
  snapshot?: boolean
  /** `--use-backup` keeps the data on the hosts, instead of downloading a snapshot. */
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
  // With a host unreachable, the run will be refused. Save no snapshot, as each attempt would leave another file.
  if (needs !== 'quorum' && reachedHosts(observed).length < cluster.nodes.length) return
  if (!hasQuorum(cluster, observed)) {
    emit({ type: 'warning', message: 'no snapshot was taken, as the cluster has no quorum' })
    return
  }
  if (useBackup === true) return void (await backUpOnHosts(before, observed))
  await saveOnController({ ...session, emit: namingUseBackup(emit) }, observed, without)
}

/** Downloads a snapshot to the inventory's directory of snapshots, from any member except `without`. */
export async function saveOnController(session: Session, observed: ObservedState, without?: string): Promise<void> {
  const path = join(session.state.snapshotFolder(), snapshotName(session.cluster))
  const { file } = await takeSnapshot(session, path, { without, resumes: true, observed })
  session.emit({ type: 'note', message: `snapshot saved: ${file}` })
}

/**
 * Saves the data without a download. If the cluster has a backup job, runs it and returns the backup's name. Otherwise,
 * or if no host can run it, a host keeps a plain snapshot, and this returns undefined.
 */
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
  const [, clusterName, dateAndHour, minute, second, ms] =
    /^(.+)-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)-(\d{3})Z\.db$/.exec(name) ?? []
  return (clusterName === cluster.name && Date.parse(`${dateAndHour}:${minute}:${second}.${ms}Z`)) || undefined
}

/**
 * The download is measured for this long before its time is estimated, because compression starts only after some
 * seconds.
 */
const measuredMs = 10_000

const longDownloadMs = 60_000

/** Suggests `--use-backup` once, if the download of the snapshot will take more than a minute. */
export function namingUseBackup(emit: Emit, now: () => number = Date.now): Emit {
  let since: Since | undefined
  let hasSuggested = false
  return (event) => {
    emit(event)
    if (event.type !== 'progress' || hasSuggested) return
    since ??= sinceOf(undefined, event, now())
    const [spentMs, leftMs = 0] = [now() - since.sinceMs, estimatedMsLeft({ ...event, ...since }, now())]
    if (spentMs < measuredMs || spentMs + leftMs <= longDownloadMs) return
    hasSuggested = true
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
