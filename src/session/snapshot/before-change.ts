import { join } from 'node:path'

import { usageError } from '../../base/errors.ts'
import type { Emit } from '../../engine/events.ts'
import type { Cluster } from '../../inventory/model.ts'
import { hasQuorum } from '../../observe/members.ts'
import { observeHosts } from '../../observe/hosts.ts'
import { reachedHosts } from '../../observe/state.ts'
import { msLeft, sinceOf, type Since } from '../../ui/time-left.ts'
import { secondsText } from '../../ui/units.ts'
import { features } from '../feature.ts'
import { takeSnapshot } from './take.ts'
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
  /** The command has no `--use-backup`. */
  hasNoBackups?: true
}

export interface SnapshotFlags {
  /** `--no-snapshot` sets this to false. */
  snapshot?: boolean
  useBackup?: true
}

export function refuseWrongFlags({ backup, file }: Cluster, { snapshot, useBackup }: SnapshotFlags): void {
  if (useBackup !== true) return
  if (snapshot === false) throw usageError('--use-backup and --no-snapshot exclude each other', 'leave out one of them')
  if (backup === undefined)
    throw usageError(`--use-backup needs backups, and ${file} sets none`, [
      "add them, then run etcd-deploy up: backup: { every: '6h' }",
      'or run the same command without --use-backup',
    ])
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
  const { insteadOfSnapshot } = features().find((feature) => feature.insteadOfSnapshot !== undefined) ?? {}
  if (useBackup === true && insteadOfSnapshot !== undefined) return insteadOfSnapshot(before, observed)
  const time = new Date().toISOString().replaceAll(/[:.]/g, '-')
  const path = join(session.state.snapshotFolder(), `${cluster.name}-${time}.db`)
  const watched = before.hasNoBackups ? emit : namingUseBackup(emit, cluster.backup !== undefined)
  const { file } = await takeSnapshot({ ...session, emit: watched }, path, { without, resumes: true })
  emit({ type: 'note', message: `snapshot saved: ${file}` })
}

/** Compression begins in these first seconds. */
const measuredMs = 10_000

/** Names the option once, if the download will take more than a minute. */
export function namingUseBackup(emit: Emit, hasBackups: boolean, now: () => number = Date.now): Emit {
  let since: Since | undefined
  let isNamed = false
  return (event) => {
    emit(event)
    if (event.type !== 'progress' || isNamed) return
    since ??= sinceOf(undefined, event, now())
    const [spentMs, leftMs = 0] = [now() - since.sinceMs, msLeft({ ...event, ...since }, now())]
    if (spentMs < measuredMs || spentMs + leftMs <= 60_000) return
    isNamed = true
    const advice = hasBackups
      ? 'to use a fresh backup on the hosts instead, press Ctrl-C and add --use-backup'
      : 'if the inventory sets backup, --use-backup uses a fresh backup on the hosts instead'
    emit({ type: 'note', message: `the snapshot needs about ${secondsText(leftMs)} more; ${advice}` })
  }
}
