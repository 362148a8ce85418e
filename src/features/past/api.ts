/**
 * Past data: backups, their copies, the journal and etcd's history. This directory has no command. It leads from an
 * argument to a source, and from there to a verified file or to keys.
 */
export { archiveOnHosts } from './archive.ts'
export type { BackupHost, BackupJson, ListedHost, RestoreRequest } from './backups/backup-model.ts'
export { backupName, fetchedPath } from './backups/backup-name.ts'
export { backupRemarks, doubtsAbout, newestFirst, newestGood } from './backups/choose-backup.ts'
export { copiedBackups, copiesIn, type Copies } from './backups/copies.ts'
export { fetchBackup } from './backups/fetch-backup.ts'
export { clockToleranceMs } from './backups/parse-backups.ts'
export {
  findBackup,
  listingOf,
  listingWarnings,
  neededBackup,
  pathOf,
  readBackupHosts,
  readBackups,
  readListing,
  refuseUnknown,
} from './backups/read-backups.ts'
export { spansText } from './backups/spans-text.ts'
export { unpackedSnapshot } from './backups/unpack.ts'
export { chooseData, requestOf, warnOfLoneJournals } from './choose-data.ts'
export { farRevisions } from './eras.ts'
export { atRevision, eraOf, findPast, markOfTime, timeUnknown, type Search, type Serving } from './keys/find.ts'
export {
  neededMoment,
  sourceText,
  wantedOf,
  type MomentOptions,
  type Past,
  type SourceJson,
  type Wanted,
} from './keys/model.ts'
export { isFile, readFile, readFrom } from './keys/snapshot.ts'
export { eachKey, readPresent, withSpools, type Keys, type NewSpool, type Present } from './keys/spools.ts'
export { readTimeline, Timeline, type Jump } from './keys/timeline.ts'
export { reportTimeOf } from './moments.ts'
export { allAfter, reportReplay, type Point } from './point.ts'
export { isLarge, isLargeFile, readSnapshot, revisionOfFile } from './read-snapshot.ts'
export { localData, proveJournal, testPath, timeOfPoint } from './replay/replayed.ts'
