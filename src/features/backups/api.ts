/** What other features may import from this one. */
export { backUpAfterRestore, type RestoredBy } from './after-restore.ts'
export { clockToleranceMs, timeOf } from './info/parse-backups.ts'
export { unpackedSnapshot } from './snapshot/unpack.ts'
export { spansText } from './spans-text.ts'
export type { BackupsStatus } from './status/ages.ts'
export { backupRemarks, markOfBackup, newestGood } from './stored/choose-backup.ts'
export { copiedBackups, copiesIn, type Copies } from './stored/copies.ts'
export { fetchBackup, fetchTested } from './stored/fetch-backup.ts'
export {
  findBackup,
  pathOf,
  readBackups,
  readListing,
  refuseUnknown,
  type BackupJson,
  type Listing,
} from './stored/read-backups.ts'
export { hashDatabase, testBeforeRestore, testRestore, type Tested } from './stored/test-restore.ts'
