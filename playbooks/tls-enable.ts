import {
  accounts,
  backupTimers,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  rollingRestart,
  start,
} from 'etcd-deploy'

import { restartAtNewPeerUrl } from '#features/addresses/update-peer-urls.ts'
import { tlsStages } from '#features/certificates/tls-enable/tls-stages.ts'

const files = [accounts, directories, discardRollbackFiles, certificates]

/** Switches from http to https without downtime. Meanwhile, clients can use both, and peer URLs change one by one. */
export default definePlaybook({
  name: 'tls enable',
  stages: tlsStages([
    {
      name: 'clients can use http and https',
      target: 'both for clients',
      steps: [...files, start, rollingRestart],
    },
    {
      name: 'members speak TLS to each other',
      target: 'TLS between members',
      steps: [...files, etcdctl, start, restartAtNewPeerUrl],
      pause: 'give every client the CA and its certificate, and let it speak https',
    },
    {
      name: 'members accept only TLS',
      target: 'TLS alone',
      steps: [...files, etcdctl, start, rollingRestart, configuration, backupTimers],
    },
  ]),
})
