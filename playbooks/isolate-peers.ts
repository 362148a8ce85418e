import { certificates, definePlaybook, discardRollbackFiles, rollingRestart, stage, start } from 'etcd-deploy'

/** Gives all members the reserved name before any requires it. etcd reads certificates at each handshake. */
export const namePeers = definePlaybook({
  name: 'tls isolate-peers',
  stages: [stage('peer certificates have a name of their own', [discardRollbackFiles, certificates, start])],
})

export const admitPeers = definePlaybook({
  name: 'tls isolate-peers',
  stages: [stage('the peer port admits only members', [discardRollbackFiles, certificates, start, rollingRestart])],
})
