// Keeps the certificate of a client in Kubernetes renewed. `up`, `maintain` and `rotate-certs` deliver its files to a
// machine with kubectl, where update-secret.sh writes them into a Secret and restarts the Pods. Install it there first:
//
//   sudo install update-secret.sh /usr/local/sbin/
//
// The Secret has ca.crt, tls.crt and tls.key, like that of `certs export --format secret`.
// If a workload does not exist yet, `up` creates the Secret and then fails. Install the workload, and run `up` again.
import { defineInventory } from 'etcd-deploy'

const directory = '/etc/etcd-clients/apisix'
const namespace = 'gateway'
const secret = 'etcd-client-apisix'
// List every workload that mounts the Secret. A CA rotation can lock out any other.
const workloads = ['deployment/apisix']

export default defineInventory({
  cluster: 'prod',
  version: '3.6.18',
  nodes: { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.3' } },
  ssh: { user: 'deploy', sudo: true },
  tls: {
    clients: {
      apisix: {
        cn: 'apisix',
        deliver: {
          // Name only one machine, as each would restart the Pods. The timeout must cover all rollouts.
          to: [{ host: '10.0.1.1', timeouts: { command: '15m' } }],
          directory,
          reloadWith: [
            'env',
            'KUBECONFIG=/etc/kubernetes/admin.conf',
            '/usr/local/sbin/update-secret.sh',
            directory,
            'apisix',
            namespace,
            secret,
            ...workloads,
          ],
        },
      },
    },
  },
})
