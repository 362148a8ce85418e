import { certificates, definePlaybook, stage } from 'etcd-deploy'

/** Installs the revocation list on every host. etcd reads it for each connection, so it takes effect at once. */
export default definePlaybook({
  name: 'certs revoke',
  stages: [stage('all hosts have the revocation list', [certificates])],
})
