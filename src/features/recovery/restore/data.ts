import { statSync } from 'node:fs'
import { basename } from 'node:path'

import { task } from '../../../engine/task.ts'
import { servedRevision, snapshotToRestore, type SnapshotToRestore } from '../../../etcd/snapshot/snapshot-status.ts'
import type { Session } from '../../../session/session.ts'
import { fetchTested, type BackupJson } from '../../backups/api.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { judgeBackup } from '../on-hosts/judge-backup.ts'
import { isLarge, staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import type { SnapshotFacts } from './snapshot-fits.ts'

/** The data for a new cluster: a file on the controller, or one that stays on its host. */
export type Data = SnapshotToRestore | HostData

/** `file` only names the data in messages. */
export type HostData = SnapshotFacts & Pick<SnapshotToRestore, 'totalKeys'> & { revision: number; onHost: HostFile }

/** Verifies a backup, and tests it unless a test has restored it before. Fetches it only if the controller must send it to the members. */
export async function backupData(session: Session, backup: BackupJson): Promise<Data> {
  if (staysOnHosts(session.cluster, backup)) return judgeBackup(session, backup)
  return readSnapshot(session, await fetchTested(session, backup))
}

/** Verifies and reads a file on the controller, and shows the progress if that takes long. */
export function readSnapshot(
  { emit, signal }: Pick<Session, 'emit' | 'signal'>,
  file: string,
  options: { skipHashCheck?: boolean } = {},
): Promise<SnapshotToRestore> {
  const { skipHashCheck = false } = options
  if (!isLargeFile(file)) return snapshotToRestore(file, { skipHashCheck, signal })
  return task(emit, { id: 'read-snapshot', what: `verify ${basename(file)}` }, (onProgress) =>
    snapshotToRestore(file, { skipHashCheck, signal, onProgress }),
  )
}

/** False also if the file cannot be read: its reader explains why. */
export function isLargeFile(file: string): boolean {
  try {
    return isLarge({ sizeBytes: statSync(file).size })
  } catch {
    return false
  }
}

/** The revision that a member with this data reports. Returns 0 for a file that only etcd's own tools can read. */
export function revisionOf(data: Data): number {
  if ('onHost' in data) return data.revision
  const { file, revision, totalSizeBytes } = data
  return revision === undefined || totalSizeBytes === undefined ? 0 : servedRevision({ file, revision, totalSizeBytes })
}
