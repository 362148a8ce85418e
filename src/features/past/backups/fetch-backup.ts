import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import type { Session } from '#session/session.ts'
import { downloadFile } from '#transfer/download.ts'
import type { BackupJson } from './backup-model.ts'
import { uniqueName } from './backup-name.ts'
import { pathOf } from './read-backups.ts'

/** Copies a backup into a new local file, which appears only after it was verified. */
export async function fetchBackup(session: Session, backup: BackupJson, file: string): Promise<string> {
  const { name, host, clusterId, sizeBytes } = backup
  const remote = {
    path: pathOf(session.cluster, backup),
    sizeBytes,
    what: `fetch ${name} from ${host}`,
    resumesAs: `backup-${clusterId}-${uniqueName(backup)}`,
    ifFailed: { message: `${name} could not be fetched`, next: `use another backup: ${suggest`backup list`}` },
  }
  return (await downloadFile(session, hostOf(session.connections, host), remote, file)).file
}
