/** Inventories and playbooks import this public API from 'etcd-deploy'. See docs/inventory.md and docs/playbooks.md. */
export { defineInventory } from './inventory/define.ts'
export type * from './inventory/define.ts'

export { definePlaybook, stage } from './steps/playbook.ts'
export type { Playbook } from './steps/playbook.ts'
export type { Change, Probe, Stage, Step } from './engine/playbook.ts'

// For writing steps and checks.
export { answerOf, withAnswer } from './observe/probe/answers.ts'
export { errorOn, warningOn, type Problem } from './engine/problem.ts'
export { reachedHosts, type Answer, type ReachedHost, type ObservedState } from './observe/state.ts'
export { textFile, type DesiredFile } from './desired/file.ts'
export type { DesiredMember, DesiredState } from './desired/state.ts'
export type { ErrorFacts } from './base/errors.ts'
export type { FilePut, Script } from './host/host.ts'
export type { Cluster, Node } from './inventory/model.ts'

// The steps of `up`.
export { accounts } from './steps/accounts.ts'
export { backupTimers } from './features/backups/job/steps.ts'
export { binaries } from './steps/binaries.ts'
export { certificates } from './steps/certificates.ts'
export { etcdctl } from './steps/wrappers.ts'
export { configuration } from './steps/configuration.ts'
export { directories } from './steps/directories.ts'
export { discardRollbackFiles } from './steps/discard-rollback-files.ts'
export { rememberFormed } from './steps/formed-marker.ts'
export { resetRootPassword } from './steps/login/reset-root-password.ts'
export { restoreData } from './features/recovery/prepare/steps.ts'
export { rollingRestart } from './steps/rolling-restart.ts'
export { start } from './steps/start.ts'

// The follow-ups of `up`. A user's copy of playbooks/up.ts imports them.
export { deliveries } from './features/delivery/if-needed.ts'
export { protections } from './features/cluster/protections/follow-up.ts'
export { reportCluster } from './features/cluster/report.ts'
export { revokedConnections } from './features/certificates/connections/follow-up.ts'
export { usersAndRoles } from './features/auth/follow-up.ts'
