import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  directories,
  etcdctl,
  discardRollbackFiles,
  rememberFormed,
  resetRootPassword,
  restoreData,
  rollingRestart,
  stage,
  start,
} from 'etcd-deploy'

/** Creates the cluster, or changes it until it matches the inventory. */
export default definePlaybook({
  name: 'up',
  stages: [
    stage('the cluster matches the inventory', [
      accounts,
      directories,
      binaries,
      certificates,
      etcdctl,
      discardRollbackFiles,
      configuration,
      restoreData,
      start,
      resetRootPassword,
      rememberFormed,
      rollingRestart,
      backupTimers,
    ]),
  ],
})
