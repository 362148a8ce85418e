/** What other features may import from this one. */
export { clockToleranceMs } from './info/parse-backups.ts'
export { checkRestore } from './restore/checks.ts'
export { copyDatabase, copyPath, databaseOf } from './restore/copy-database.ts'
export { largestDatabase } from './restore/database-sizes.ts'
export { formCluster, startOver } from './restore/form.ts'
export { checkGone, checkSilent, confirmGone, namedGone } from './restore/gone.ts'
export { LiveSum } from './restore/live-sum.ts'
export { namesOf, survivorsOf } from './restore/members.ts'
export { checkOldMembers, keepingOldCluster, remainderOf, warnOfReplaced } from './restore/old-cluster.ts'
export { checkSameCa, presentClusterId, updateOlderPki } from './restore/older-pki.ts'
export {
  goneOption,
  isRaised,
  recordOf,
  refuseLiveRun,
  reportNewCluster,
  warnOfCount,
  withoutGoneNodes,
} from './restore/plan.ts'
export { recordedRestoration, restorationOf, type DataFile, type Restoration } from './restore/recorded.ts'
export { raiseFor, revisionsText } from './restore/revision.ts'
export { checkSameMembers, situationOf, type Situation } from './restore/situation.ts'
export { isRead, type SnapshotFacts } from './restore/snapshot-fits.ts'
export { rescueWrites } from './restore/start-over.ts'
export { applyWave, stopMembers, throwAll } from './restore/stop-members.ts'
export { copyWithChecksum, testFile } from './restore/test-file.ts'
export { unpackedSnapshot } from './snapshot/unpack.ts'
export type { BackupsStatus } from './status/ages.ts'
export { backupRemarks, newestGood } from './stored/choose-backup.ts'
export { fetchBackup, fetchTested } from './stored/fetch-backup.ts'
export { readBackups, type BackupJson } from './stored/read-backups.ts'
