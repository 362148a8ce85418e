// These steps need only a part of the desired state. They are exported with the type of all other steps, so that a
// playbook can write a step of the same type that reads more.
import type { EtcdStep } from '#desired/state.ts'
import * as backups from '#features/backups/job/steps.ts'
import * as down from '#features/cluster/down/steps.ts'
import * as stop from '#steps/stop.ts'

export const stopAll: EtcdStep = stop.stopAll
export const stopInTurn: EtcdStep = stop.stopInTurn
export const removeBackupTimer: EtcdStep = backups.removeBackupTimer
export const disableMember: EtcdStep = down.disableMember
export const archiveData: (options: { purge: boolean }) => EtcdStep = down.archiveData
export const removeFiles: EtcdStep = down.removeFiles
