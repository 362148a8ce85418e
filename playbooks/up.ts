import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  deliveries,
  directories,
  etcdctl,
  discardRollbackFiles,
  protections,
  rememberFormed,
  reportCluster,
  resetRootPassword,
  restoreData,
  revokedConnections,
  rollingRestart,
  stage,
  start,
  usersAndRoles,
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

/** `up` and `plan` continue with these, in this order. `etcd-deploy run` uses only the default export of a file. */
export const followUps = [usersAndRoles, reportCluster, deliveries, protections, revokedConnections]
