import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { task } from '#engine/task.ts'
import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { fetchBackup, type BackupJson } from '#features/past/api.ts'
import type { Session } from '#session/session.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import type { MemberDatabase } from './databases.ts'
import { Prefixes, type PrefixJson } from './prefixes.ts'

/** The result of `space --keys`: which key prefixes take the most space. */
export interface KeysJson {
  /** The backup in which the keys were counted. Null for a new snapshot. */
  backup: string | null
  revision: number
  /** The largest first. */
  prefixes: PrefixJson[]
}

/**
 * Finds the key prefixes that take the most space, in a recent backup or a new snapshot. It counts on the controller,
 * because a member can run out of memory if a client reads all keys.
 */
export async function largestPrefixes(
  session: Session,
  newest: BackupJson | undefined,
  databases: readonly MemberDatabase[],
): Promise<KeysJson> {
  const backup = newest !== undefined && resemblesLiveDatabase(newest, databases, Date.now()) ? newest : undefined
  const folder = await mkdtemp(join(session.state.snapshotFolder(), 'keys-'))
  const file = join(folder, 'snapshot.db')
  try {
    await (backup === undefined ? takeSnapshot(session, file) : fetchBackup(session, backup, file))
    const prefixes = new Prefixes()
    const { revision } = await task(session.emit, { id: 'keys', what: 'count the keys' }, (onProgress) =>
      snapshotStatus(file, { onRevision: prefixes.add, onProgress, signal: session.signal }),
    )
    return { backup: backup?.name ?? null, revision, prefixes: prefixes.largest(20) }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/**
 * Whether a backup is less than a day old and about as large as a member's database. Otherwise it may lack the keys
 * that caused the growth. If no member has answered (`databases` is empty), any backup will do.
 */
export function resemblesLiveDatabase(
  backup: Pick<BackupJson, 'time' | 'sizeBytes'>,
  databases: readonly MemberDatabase[],
  nowMs: number,
): boolean {
  const isAlike = ({ sizeBytes }: MemberDatabase): boolean => Math.abs(sizeBytes - backup.sizeBytes) <= sizeBytes / 10
  return databases.length === 0 || (nowMs - Date.parse(backup.time) < 86_400_000 && databases.some(isAlike))
}
