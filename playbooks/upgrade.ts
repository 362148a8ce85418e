import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  stage,
  start,
  type Playbook,
} from 'etcd-deploy'

import { awaitStorageVersion, cancelDowngrade, downgradeStage, enableDowngrade } from '#features/upgrade/downgrade.ts'
import { restartWithFrequentSnapshots, snapshotStage, writeEntries } from '#features/upgrade/force-raft-snapshot.ts'
import { stageBinaries } from '#features/upgrade/stage-binaries.ts'
import { upgradeMembers, upgradeStopped } from '#features/upgrade/steps.ts'

/**
 * Changes the release of etcd, one member at a time. If `past` is set, the next minor version may be unable to read the
 * log entries up to this raft index, so all members first take a raft snapshot beyond it.
 */
export default function upgrade({ past, downgrade }: { past?: bigint; downgrade?: 'begun' | 'cancelled' }): Playbook {
  const prepare = [accounts, directories, discardRollbackFiles, start, stageBinaries]
  const earlierStages = [
    ...(past === undefined
      ? []
      : [snapshotStage(past, [...prepare, restartWithFrequentSnapshots(past), writeEntries(past)])]),
    ...(downgrade === 'begun' ? [downgradeStage([...prepare, enableDowngrade, awaitStorageVersion])] : []),
  ]
  const steps = [
    // These repair what would keep a member from starting, as `up` is refused during an upgrade.
    accounts,
    directories,
    discardRollbackFiles,
    certificates,
    stageBinaries,
    upgradeStopped,
    start,
    upgradeMembers,
    // Repairs files that an interrupted restart has left in a mixed state.
    binaries,
    configuration,
    etcdctl,
    cancelDowngrade,
    // A member may have been replaced meanwhile.
    backupTimers,
  ]
  return definePlaybook({ name: 'upgrade', stages: [...earlierStages, stage('all members run the release', steps)] })
}
