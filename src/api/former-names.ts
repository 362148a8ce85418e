import type { DesiredFile } from '#desired/file.ts'
import type { DesiredMember, DesiredState } from '#desired/state.ts'
import type { Probe } from '#engine/playbook.ts'
/** Old names of exports, for inventories and playbooks that were written for earlier releases. */
import type { joinStages } from '#features/members/add-steps.ts'
import type { leaveStages } from '#features/members/remove-steps.ts'
import type { SubjectOptions } from '#inventory/define.ts'
import type { ObservedState } from '#observe/state.ts'

/** @deprecated `Probe` */
export type Look = Probe
/** @deprecated `ObservedState` */
export type Seen = ObservedState
/** @deprecated `DesiredState` */
export type Wanted = DesiredState
/** @deprecated `DesiredFile` */
export type FileWant = DesiredFile
/** @deprecated `DesiredMember` */
export type MemberWanted = DesiredMember
/** @deprecated An element of the argument of `joinStages`. */
export type JoinStage = Parameters<typeof joinStages>[0][number]
/** @deprecated An element of the argument of `leaveStages`. */
export type LeaveStage = Parameters<typeof leaveStages>[0][number]
/** @deprecated `SubjectOptions` */
export type ProviderOptions = SubjectOptions

export {
  /** @deprecated `backUpData` */
  backUpData as copyAside,
} from '#features/addresses/back-up-data.ts'
export {
  /** @deprecated `redirectOldAddresses` */
  redirectOldAddresses as translateFormer,
  /** @deprecated `removeRedirects` */
  removeRedirects as translateNoMore,
} from '#features/addresses/redirect-addresses.ts'
export {
  /** @deprecated `restartAtNewPeerUrl` */
  restartAtNewPeerUrl as movePeers,
} from '#features/addresses/update-peer-urls.ts'
export {
  /** @deprecated `updatePeerUrls` */
  updatePeerUrls as tellMoved,
} from '#features/addresses/update-peer-urls.ts'
export {
  /** @deprecated `backupTimers` */
  backupTimers as backups,
} from '#features/backups/job/steps.ts'
export {
  /** @deprecated `startNewMember` */
  startNewMember as startJoiner,
} from '#features/members/add-steps.ts'
export {
  /** @deprecated `archiveFormerData` */
  archiveFormerData as setFormerDataAside,
} from '#features/members/archive-old-data.ts'
export {
  /** @deprecated `onRemovedHost` */
  onRemovedHost as onHostLeft,
} from '#features/members/remove-steps.ts'
export {
  /** @deprecated `afterRemoval` */
  afterRemoval as replaced,
} from '#features/members/remove-steps.ts'
export {
  /** @deprecated `stageBinaries` */
  stageBinaries as nextBinaries,
} from '#features/upgrade/stage-binaries.ts'
export {
  /** @deprecated `errorOn` */
  errorOn as grave,
  /** @deprecated `warningOn` */
  warningOn as warned,
} from '#engine/problem.ts'
export {
  /** @deprecated `discardRollbackFiles` */
  discardRollbackFiles as previousFiles,
  /** @deprecated `discardRollbackFiles` */
  discardRollbackFiles as discardBackups,
} from '#steps/discard-rollback-files.ts'
export {
  /** @deprecated `archiveData` */
  archiveData as setDataAside,
  /** @deprecated `disableMember` */
  disableMember as stopForGood,
} from './host-steps.ts'
