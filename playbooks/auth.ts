import {
  backupTimers,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  rollingRestart,
  stage,
  start,
} from 'etcd-deploy'

/** The part of `auth enable` and `auth rotate-key` that changes hosts. The key for login tokens comes with the certificates. */
export default definePlaybook({
  name: 'auth',
  stages: [
    stage('members are ready for logins', [
      directories,
      certificates,
      etcdctl,
      discardRollbackFiles,
      configuration,
      start,
      rollingRestart,
      backupTimers,
    ]),
  ],
})
