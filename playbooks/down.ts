import { definePlaybook, stage, type Playbook } from 'etcd-deploy'

import { removeBackupTimer } from '#features/backups/job/steps.ts'
import { archiveData, disableMember, removeFiles } from '#features/cluster/down/steps.ts'

/** Stops the cluster and removes its files. The data is renamed, or deleted with `purge`. */
export default function down({ purge }: { purge: boolean }): Playbook {
  return definePlaybook({
    name: 'down',
    stages: [
      stage('the cluster is removed', [
        removeBackupTimer,
        disableMember,
        // Until every member has stopped, all data stays in place, so that the cluster can start again.
        { ...archiveData({ purge }), barrier: true },
        removeFiles,
      ]),
    ],
  })
}
