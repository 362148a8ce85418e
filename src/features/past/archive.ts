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

/** Backups and their journal: on the hosts, or in a directory of copies. */
export interface Archive {
  /** The newest first. */
  backups: readonly BackupJson[]
  /** Set for a directory. */
  copies?: {
    /** Warns of a damaged file. */
    isIntact(backup: BackupJson): Promise<boolean>
    /** Backups that cannot be assigned to a cluster ID, beside others that can. */
    undescribed: readonly { file: string; time: string }[]
  }
  journal(clusterId: string): Promise<Journal>
  /** Makes the hosts save the latest changes, which `journal` has from then on. */
  saveJournal?(): Promise<void>
  /** Gives `work` a verified local file. One that was fetched for it is deleted afterwards. */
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
  const [described, others] = [
    all.filter(({ clusterId }) => clusterId !== '0'),
    all.filter(({ clusterId }) => clusterId === '0'),
  ]
  const read = (backup: BackupJson) => readSnapshot(session, all.find((each) => each === backup)?.file ?? backup.name)
  const warn = (message: string): void => session.emit({ type: 'warning', message })
  if (described.length === 0 && copies.files.some((file) => file.endsWith('.journal.gz')))
    warn(`${copies.directory} has a journal, but no backup with a readable .info file, so the journal cannot be used`)
  const journals = new Map<string, Journal>()
  return {
    backups: described.length > 0 ? described : others,
    copies: {
      undescribed: described.length > 0 ? others : [],
      // The loss of a host may have cut off its last copy.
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
