/**
 * Past data: backups, their copies, the journal and etcd's history. This directory has no command. It resolves an
 * argument to one of these sources, and reads a verified snapshot file or keys from that source.
 */
export { archiveOnHosts } from './archive.ts'
export type { BackupHost, BackupJson, ListedHost, RestoreRequest } from './backups/backup-model.ts'
export { backupName, fetchedPath } from './backups/backup-name.ts'
export { backupRemarks, doubtsAbout, newestBackupsFirst, newestGood } from './backups/choose-backup.ts'
export { copiedBackups } from './backups/copied-backups.ts'
export { copiesIn, refuseUnusableCopies, type Copies } from './backups/copies.ts'
export { fetchBackup } from './backups/fetch-backup.ts'
export { clockToleranceMs } from './backups/parse-backups.ts'
export {
  findBackup,
  backupListing,
  listingWarnings,
  requireBackupSettings,
  pathOf,
  readBackupHosts,
  readBackups,
  readListing,
  refuseUnknown,
} from './backups/read-backups.ts'
export { spansText } from './backups/spans-text.ts'
export { unpackedSnapshot } from './backups/unpack.ts'
export { chooseData, pointRequest, warnOfLoneJournals } from './choose-data.ts'
export { farRevisions } from './generations.ts'
export {
  atRevision,
  generationOf,
  findPast,
  markOfTime,
  timeUnknown,
  type PastKeySearch,
  type Serving,
} from './keys/find.ts'
export {
  neededMoment,
  pastSourceText,
  wantedOf,
  type MomentOptions,
  type Past,
  type SourceJson,
  type WantedPast,
} from './keys/model.ts'
export { isFile, readFile, readFrom } from './keys/snapshot.ts'
export {
  eachKey,
  readPresentKeys,
  withSpools,
  type WantedKeys,
  type NewSpool,
  type PresentKeys,
} from './keys/spools.ts'
export { readTimeline, Timeline, type Jump } from './keys/timeline.ts'
export { reportTimeOf } from './moments.ts'
export { pointText, replayAfterBackup, reportReplay, timeOfPoint, type Point } from './point.ts'
export { isLarge, isLargeFile, readSnapshot, revisionOfFile } from './read-snapshot.ts'
export { localData, verifyJournal, testPath } from './replay/replayed.ts'
