/** What other features may import from this one. */
export { backUpAfterDowngrade, backUpAfterRestore, type RestoredBy } from './first-backup.ts'
export type { BackupsStatus } from './status/ages.ts'
export { hashDatabase, testBeforeRestore, testRestore, type Tested } from './stored/test-restore.ts'
export { checkBackupSpace } from './stored/backup-space.ts'
export { backupOptionsOn } from './job/options.ts'
export { leasedKeysOnHost } from './stored/leased-keys.ts'
