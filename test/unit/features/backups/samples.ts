import type { BackupDisk, BackupJson } from '#features/past/backups/backup-model.ts'

/** A good backup of node2 on node1. */
export function backupAt(time: string, parts: Partial<BackupJson> = {}): BackupJson {
  return {
    name: `${time.replaceAll(':', '-')}-${parts.host ?? 'node1'}`,
    host: 'node1',
    clusterId: 'a',
    time,
    revision: 1,
    keys: 1,
    sizeBytes: 20_512,
    tested: null,
    copied: null,
    copyFailed: false,
    member: 'node2',
    comparedWith: 'node3',
    notChecked: null,
    savedDuringCorrupt: false,
    suspect: null,
    isFutureDated: false,
    drop: null,
    lacksV2Keys: false,
    ...parts,
  }
}

/** A disk that the backups share with a database of 50 MiB. */
export function diskWith(freeMiB: number): BackupDisk {
  return { freeBytes: freeMiB * 2 ** 20, reserveBytes: 356 * 2 ** 20, databaseBytes: 50 * 2 ** 20, isShared: true }
}
