import { existsSync, rmSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { journalInFiles, openJournals, saveJournal, type Journal } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import type { BackupJson } from './backups/backup-model.ts'
import { fetchedPath } from './backups/backup-name.ts'
import { copiedBackups, type Copies } from './backups/copies.ts'
import { fetchBackup } from './backups/fetch-backup.ts'
import { readSnapshot } from './read-snapshot.ts'

/**
 * A collection of backups and of their journal, which is the saved log of the writes between backups. It lies on the
 * hosts, or in a local directory into which they were copied.
 */
export interface Archive {
  /** The newest first. */
  backups: readonly BackupJson[]
  /** Set for a directory. */
  copies?: {
    /** Verifies the file of a backup. If it is damaged, warns and returns false. */
    isIntact(backup: BackupJson): Promise<boolean>
    /** Backups without an .info file, whose cluster is unknown. They are left out of `backups` if others have one. */
    undescribed: readonly { file: string; time: string }[]
  }
  journal(clusterId: string): Promise<Journal>
  /** Makes the hosts save the latest changes, which `journal` has from then on. */
  saveJournal?(): Promise<void>
  /** Calls `work` with the backup as a verified local file. A download for that purpose is deleted afterwards. */
  withFile<T>(backup: BackupJson, work: (snapshot: SnapshotToRestore) => Promise<T>): Promise<T>
}

export function archiveOnHosts(session: Session, backups: readonly BackupJson[]): Archive {
  let journals: ReturnType<typeof openJournals> | undefined
  return {
    backups,
    journal: async (clusterId) => (await (journals ??= openJournals(session)))(clusterId),
    async saveJournal() {
      await saveJournal(session)
      journals = undefined
    },
    async withFile(backup, work) {
      const file = fetchedPath(session, backup)
      if (existsSync(file)) return work(await readSnapshot(session, file))
      try {
        return await work(await readSnapshot(session, await fetchBackup(session, backup, file)))
      } finally {
        rmSync(file, { force: true })
      }
    },
  }
}

export function archiveIn(session: Session, copies: Copies): Archive {
  const all = copiedBackups(session.cluster, copies)
  // A copy without an .info file has the cluster ID '0'. Such copies are used only if there are no others.
  const described = all.filter(({ clusterId }) => clusterId !== '0')
  const undescribed = all.filter(({ clusterId }) => clusterId === '0')
  const read = (backup: BackupJson) => readSnapshot(session, all.find((each) => each === backup)?.file ?? backup.name)
  const warn = (message: string): void => session.emit({ type: 'warning', message })
  if (described.length === 0 && copies.files.some((file) => file.endsWith('.journal.gz')))
    warn(`${copies.directory} has a journal, but no backup with a readable .info file, so the journal cannot be used`)
  const journals = new Map<string, Journal>()
  return {
    backups: described.length > 0 ? described : undescribed,
    copies: {
      undescribed: described.length > 0 ? undescribed : [],
      // Verify each copy, because the loss of a host may have truncated its last one.
      isIntact: (backup) =>
        read(backup).then(
          () => true,
          (error: unknown) => {
            if (session.signal.aborted || !(error instanceof DeployError)) throw error
            warn(`${error.message}, so it is left out`)
            return false
          },
        ),
    },
    async journal(clusterId) {
      const journal =
        journals.get(clusterId) ??
        (await journalInFiles(copies.files, clusterId, (file, cause) => warn(`${file} is damaged: ${cause}`)))
      journals.set(clusterId, journal)
      return journal
    },
    withFile: async (backup, work) => work(await read(backup)),
  }
}
