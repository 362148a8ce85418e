import type { BackupJson } from '../../../src/session/backup/backup-model.ts'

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
