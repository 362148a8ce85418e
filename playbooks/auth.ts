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

/** Changes the hosts for `auth enable` and `auth rotate-key`. The step `certificates` installs the token key. */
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
