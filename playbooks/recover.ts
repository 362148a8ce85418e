import {
  accounts,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  rememberFormed,
  resetRootPassword,
  restoreData,
  rollingRestart,
  stage,
  start,
} from 'etcd-deploy'

import { leaveCluster, leaveStages } from '#features/members/remove-steps.ts'

// `recover` and `snapshot restore` bootstrap a cluster from one member: `restoreFirstMember`, `startFirstMember`,
// member-add.ts for each further node, and then up.ts. A small snapshot needs only up.ts. See docs/recovery-states.md.

/**
 * Restores the data of the first member. Its unit stays disabled and serves no client, so the data can still be
 * corrected or replaced.
 */
export const restoreFirstMember = definePlaybook({
  name: 'recover',
  stages: [
    stage('the first member has the data', [
      accounts,
      directories,
      binaries,
      certificates,
      etcdctl,
      discardRollbackFiles,
      configuration,
      restoreData,
    ]),
  ],
})

/** Starts the first member. From here on, the new cluster may have writes that no snapshot or old member has. */
export const startFirstMember = definePlaybook({
  name: 'recover',
  stages: [stage('the first member serves', [configuration, start, resetRootPassword, rememberFormed, rollingRestart])],
})

/** A resumed run first removes each member that has lost its host or its data since it joined. */
export const removeLostMember = definePlaybook({
  name: 'recover',
  stages: leaveStages([
    { name: 'the member is removed from the cluster', brings: 'out of the cluster', steps: [leaveCluster] },
  ]),
})
