import { createReadStream, existsSync, rmSync } from 'node:fs'
import { text } from 'node:stream/consumers'

import { DeployError } from '#base/errors.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { journalInFiles, openJournals, saveJournal, type Journal } from '#features/journal/api.ts'
import { patienceS } from '#observe/disk/unless-hanging.ts'
import type { Session } from '#session/session.ts'
import type { BackupJson } from './backups/backup-model.ts'
import { fetchedPath } from './backups/backup-name.ts'
import { copiedBackups, type CopiedBackup } from './backups/copied-backups.ts'
import type { Copies } from './backups/copies.ts'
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
  copies?: ArchivedCopies
  journal(clusterId: string): Promise<Journal>
  /** Makes the hosts save the latest changes, which `journal` has from then on. */
  saveJournal?(): Promise<void>
  /** Calls `work` with the backup as a verified local file. A download for that purpose is deleted afterwards. */
  withFile<T>(backup: BackupJson, work: (snapshot: SnapshotToRestore) => Promise<T>): Promise<T>
}

export interface ArchivedCopies extends Copies {
  /** Also the backups that lack their .db file or their .info file. */
  known: readonly CopiedBackup[]
  /** The IDs of the clusters whose journal has been opened, and has a file that cannot be used. */
  brokenClusters: ReadonlySet<string>
  /** Verifies the files of a backup, and warns of damaged ones. Returns false if none is intact. */
  isIntact(backup: BackupJson): Promise<boolean>
}

export function archiveOnHosts(session: Session, backups: readonly BackupJson[]): Archive {
  let journals: ReturnType<typeof openJournals> | undefined
  return {
    backups,
    journal: async (clusterId) => (await (journals ??= openJournals(session)))(clusterId),
    async saveJournal() {
      await saveJournal(session, undefined, patienceS.brief)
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
  const known = copiedBackups(session.cluster, copies)
  const present = known.filter(({ files }) => files.length > 0)
  // A copy without an .info file has the cluster ID '0'. Such copies are used only if there are no others.
  const described = present.filter(({ clusterId }) => clusterId !== '0')
  const snapshots = new Map<BackupJson, Promise<SnapshotToRestore | undefined>>()
  const read = (backup: BackupJson): Promise<SnapshotToRestore | undefined> =>
    snapshots.getOrInsertComputed(backup, () => readIntactCopy(session, backup as CopiedBackup))
  const journals = new Map<string, Promise<Journal>>()
  const brokenClusters = new Set<string>()
  return {
    backups: described.length > 0 ? described : present,
    copies: { ...copies, known, brokenClusters, isIntact: async (backup) => (await read(backup)) !== undefined },
    journal: (clusterId) =>
      journals.getOrInsertComputed(clusterId, () =>
        journalInFiles(copies.files, clusterId, (file, cause) => {
          brokenClusters.add(clusterId)
          session.emit({ type: 'warning', message: `${file} cannot be used: ${cause}` })
        }),
      ),
    async withFile(backup, work) {
      const snapshot = await read(backup)
      if (snapshot !== undefined) return work(snapshot)
      throw new DeployError({
        message: `${copies.directory} has no intact copy of ${backup.name}`,
        next: 'copy the files again, or use another directory',
      })
    },
  }
}

/** Returns the first intact file of a backup, and warns of the others. The loss of a host may have truncated a copy. */
async function readIntactCopy(session: Session, backup: CopiedBackup): Promise<SnapshotToRestore | undefined> {
  const leaveOut = (why: string): void => session.emit({ type: 'warning', message: `${why}, so it is left out` })
  for (const file of backup.files) {
    try {
      const snapshot = await readSnapshot(session, file)
      if (backup.sha256 === null || (await checksumAtEnd(file, snapshot.sizeBytes)) === backup.sha256) return snapshot
      leaveOut(`${file} has another checksum than the .info file of that name`)
    } catch (error) {
      if (session.signal.aborted || !(error instanceof DeployError)) throw error
      leaveOut(error.message)
    }
  }
  return undefined
}

/** etcd appends the SHA-256 of the database to a snapshot. */
function checksumAtEnd(file: string, sizeBytes: number): Promise<string> {
  return text(createReadStream(file, { start: sizeBytes - 32, encoding: 'hex' }))
}
