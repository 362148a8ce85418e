/** What other features may import from this one. */
export { clockToleranceMs } from './info/parse-backups.ts'
export { unpackedSnapshot } from './snapshot/unpack.ts'
export type { BackupsStatus } from './status/ages.ts'
export { backupRemarks, newestGood } from './stored/choose-backup.ts'
export { fetchBackup, fetchTested } from './stored/fetch-backup.ts'
export { pathOf, readBackups, type BackupJson } from './stored/read-backups.ts'
export { hashDatabase, testBeforeRestore, testRestore, type Tested } from './stored/test-restore.ts'
