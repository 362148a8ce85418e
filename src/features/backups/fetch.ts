import { exitCode, type ExitCode } from '#base/errors.ts'
import { refuse } from '#engine/refuse.ts'
import { withRecordedSession } from '#features/history/api.ts'
import { doubtsAbout, fetchBackup, findBackup } from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { refuseExisting } from '#transfer/part-files.ts'

/** Copies a backup from its host into a new local file, and verifies it on the way. */
export function backupFetch(name: string, file: string | undefined, options: CommonOptions): Promise<ExitCode> {
  return withRecordedSession({ command: 'backup fetch' }, options, async (session) => {
    const target = file ?? `${name}.db`
    refuseExisting(target)
    const backup = await findBackup(session, name)
    refuse(session, doubtsAbout(backup))
    const path = await fetchBackup(session, backup, target)
    session.emit({ type: 'note', message: `${path}: revision ${backup.revision}, from ${backup.host}` })
    return exitCode.done
  })
}
