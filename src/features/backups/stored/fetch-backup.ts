import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { suggest } from '../../../base/suggest.ts'
import { hostOf } from '../../../engine/observe.ts'
import type { Session } from '../../../session/session.ts'
import { downloadFile } from '../../../session/transfer/download.ts'
import { pathOf, type BackupJson } from './read-backups.ts'
import { testBeforeRestore } from './test-restore.ts'

/** Fetches a backup for a restore, and tests it if no test has restored it yet. Returns the path of the file. */
export async function fetchTested(session: Session, backup: BackupJson): Promise<string> {
  const { cluster } = session
  const { name, host, tested } = backup
  const file = join(session.state.snapshotFolder(), `${name}.db`)
  // An earlier run has fetched it, and was interrupted later.
  const local = existsSync(file) ? file : await fetchBackup(session, backup, file)
  if (tested === null) await testBeforeRestore(session, { host, path: pathOf(cluster, backup), local })
  return local
}

/** Copies a backup into a new local file, which appears only after it was verified. */
export async function fetchBackup(session: Session, backup: BackupJson, file: string): Promise<string> {
  const { name, host, clusterId, sizeBytes } = backup
  const remote = {
    path: pathOf(session.cluster, backup),
    sizeBytes,
    what: `fetch ${name} from ${host}`,
    resumesAs: `backup-${clusterId}-${name}`,
    ifFailed: { message: `${name} could not be fetched`, next: `use another backup: ${suggest`backup list`}` },
  }
  return (await downloadFile(session, hostOf(session.connections, host), remote, file)).file
}
