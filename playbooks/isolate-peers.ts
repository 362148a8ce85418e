import { certificates, definePlaybook, discardRollbackFiles, rollingRestart, stage, start } from 'etcd-deploy'

/**
 * Adds the reserved peer name to all peer certificates, before any member requires that name. No restart is needed,
 * because etcd reads certificates at each handshake.
 */
export const namePeers = definePlaybook({
  name: 'tls isolate-peers',
  stages: [stage('peer certificates have a name of their own', [discardRollbackFiles, certificates, start])],
})

/** Restarts the members, so that the peer port accepts only certificates with the reserved name. */
export const admitPeers = definePlaybook({
  name: 'tls isolate-peers',
  stages: [stage('the peer port admits only members', [discardRollbackFiles, certificates, start, rollingRestart])],
})
