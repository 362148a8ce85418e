import { existsSync } from 'node:fs'
import { join } from 'node:path'

import { refusedError } from '#base/errors.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testBeforeRestore } from '#features/backups/api.ts'
import { fetchBackup, fetchedPath, pathOf, readSnapshot, revisionOfFile, type BackupJson } from '#features/past/api.ts'
import type { HostFile, DatabaseLocation } from '#observe/data/host-file.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { judgeBackup } from '../on-hosts/judge-backup.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { restorationOf, startOverAdvice, type Restoration } from './recorded.ts'

/** The data for a new cluster: a file on the controller, or one that stays on its host. */
export type Data = SnapshotToRestore | HostData

/** `file` only names the data in messages. */
export type HostData = SnapshotFacts & Pick<SnapshotToRestore, 'totalKeys'> & { revision: number; onHost: HostFile }

/** The path on the controller for a copy of a database. `name` is usually that of its node. */
export function copyPath({ cluster, state }: Session, clusterId: string, name: string): string {
  return join(state.snapshotFolder(), `${cluster.name}-${clusterId}-${name}.db`)
}

export function locationOfData(data: Data): DatabaseLocation {
  return 'onHost' in data ? data.onHost : data
}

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

/** The snapshot that the controller sends to every member. `known`: the source, if the command has read it already. */
export async function snapshotToUpload(
  session: Session,
  record: OperationRecord,
  known: SnapshotToRestore | undefined,
): Promise<SnapshotToRestore & DesiredSnapshot> {
  // `rescued` is the data of an interrupted attempt that has accepted writes. `raise` is added to the revision.
  const { source, rescued, raise } = restorationOf(record)
  const raised = raise === undefined ? {} : { raise }
  if (rescued === undefined && known !== undefined) return { ...known, ...raised }
  const { file = '', sha256 } = rescued ?? source ?? {}
  const snapshot = existsSync(file) ? await readSnapshot(session, file) : undefined
  if (snapshot !== undefined && snapshot.sha256 === sha256) return { ...snapshot, ...raised }
  throw refusedError({
    message: `${file} is missing or was changed, but members may already have its data`,
    next: [
      `get the file from ${record.controller}, or resume there: ${finishCommand(record)}`,
      startOverAdvice('FILE'),
    ],
  })
}

/**
 * Describes the file from which the first member is restored. It has no checksum here: the file was verified before,
 * and a second pass would prolong the outage.
 */
export function dataOnHost({ path, sizeBytes }: HostFile, { raise }: Restoration): DesiredSnapshot {
  return {
    file: path,
    sizeBytes,
    sha256: '',
    isProven: false,
    isFileOnHost: true,
    ...(raise !== undefined && { raise }),
  }
}

/** The revision that a member with this data reports. */
export function revisionOf(data: Data): number {
  return 'onHost' in data ? data.revision : revisionOfFile(data)
}
