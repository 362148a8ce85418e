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
} from 'etcd-deploy'

import { endHolds } from '#steps/holds.ts'

/** Starts all stopped members together, without changes to their files, and waits until they are healthy. */
export default definePlaybook({ name: 'start', stages: [stage('members are started', [endHolds, start])] })

/** Before that, held members get the files that the others have got meanwhile. */
export const catchUp = definePlaybook({
  name: 'start',
  stages: [
    stage('held members have what they have missed', [
      accounts,
      directories,
      binaries,
      certificates,
      etcdctl,
      discardRollbackFiles,
      configuration,
      backupTimers,
    ]),
  ],
})
