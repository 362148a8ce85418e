import { backupTimers, certificates, configuration, definePlaybook, etcdctl } from 'etcd-deploy'

import { removeBackupTimer } from '#features/backups/job/steps.ts'
import { removeControllerFiles } from '#features/cluster/down/controller-files.ts'
import { archiveData, disableMember, removeFiles } from '#features/cluster/down/steps.ts'
import { leaveCluster, leaveStages, onRemovedHost } from '#features/members/remove-steps.ts'

/** These stages change no file of the other members, so they can run while another operation is paused. */
export const leaving = leaveStages([
  { name: 'the member is removed from the cluster', brings: 'out of the cluster', steps: [leaveCluster] },
  {
    name: 'the removed member is gone from its host',
    brings: 'off its host',
    steps: onRemovedHost([
      removeBackupTimer,
      removeControllerFiles,
      disableMember,
      archiveData({ purge: false }),
      removeFiles,
    ]),
  },
])

/** Removes a member permanently. Its data is renamed on its host, and its service is disabled. */
export default definePlaybook({
  name: 'member remove',
  stages: [
    ...leaving,
    ...leaveStages([
      {
        name: 'the settings of the other members no longer contain it',
        brings: 'its name from all',
        steps: [certificates, etcdctl, configuration, backupTimers],
      },
    ]),
  ],
})
