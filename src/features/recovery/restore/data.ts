import { existsSync } from 'node:fs'

import { servedRevision, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testBeforeRestore } from '#features/backups/api.ts'
import { fetchBackup, fetchedPath, pathOf, readSnapshot, type BackupJson } from '#features/past/api.ts'
import type { Session } from '#session/session.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { judgeBackup } from '../on-hosts/judge-backup.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import type { SnapshotFacts } from './snapshot-fits.ts'

/** The data for a new cluster: a file on the controller, or one that stays on its host. */
export type Data = SnapshotToRestore | HostData

/** `file` only names the data in messages. */
export type HostData = SnapshotFacts & Pick<SnapshotToRestore, 'totalKeys'> & { revision: number; onHost: HostFile }

/**
 * Verifies a backup, and tests it unless a test has restored it before. The backup is downloaded only if the controller
 * must send it to the members.
 */
export async function backupData(session: Session, backup: BackupJson): Promise<Data> {
  if (staysOnHosts(session.cluster, backup)) return judgeBackup(session, backup)
  return readSnapshot(session, await fetchTested(session, backup))
}

/** Fetches a backup for a restore, and tests it if no test has restored it yet. Returns the path of the file. */
async function fetchTested(session: Session, backup: BackupJson): Promise<string> {
  const { cluster } = session
  const { host, tested } = backup
  const file = fetchedPath(session, backup)
  // An earlier run has fetched it, and was interrupted later.
  const local = existsSync(file) ? file : await fetchBackup(session, backup, file)
  if (tested === null) await testBeforeRestore(session, { host, path: pathOf(cluster, backup), local })
  return local
}

/** The revision that a member with this data reports. Returns 0 for a file that only etcd's own tools can read. */
export function revisionOf(data: Data): number {
  if ('onHost' in data) return data.revision
  const { file, revision, totalSizeBytes } = data
  return revision === undefined || totalSizeBytes === undefined ? 0 : servedRevision({ file, revision, totalSizeBytes })
}
