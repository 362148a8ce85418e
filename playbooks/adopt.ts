import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  definePlaybook,
  directories,
  etcdctl,
  rememberFormed,
  stage,
} from 'etcd-deploy'

import { convertMembers } from '#features/adoption/conversion/steps.ts'

/** Takes over members that another tool has set up, one at a time. Their data stays where it is. */
export default definePlaybook({
  name: 'adopt',
  stages: [
    stage('all members run as units of etcd-deploy', [
      accounts,
      directories,
      binaries,
      certificates,
      etcdctl,
      convertMembers,
      rememberFormed,
      backupTimers,
    ]),
  ],
})
