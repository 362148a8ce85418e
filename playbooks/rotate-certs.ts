import { certificates, definePlaybook, discardRollbackFiles, stage, start } from 'etcd-deploy'

/**
 * Replaces certificates without a restart, as etcd reads them at each handshake. `start` waits for members that had
 * failed because their certificates had expired.
 */
export default definePlaybook({
  name: 'rotate-certs',
  stages: [stage('members have new certificates', [discardRollbackFiles, certificates, start])],
})
