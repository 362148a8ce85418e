import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { peerPortOf, type PeerPortPolicy } from '#desired/peer-port.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Warns if the inventory has roles, but clients can bypass them through the peer port. Without TLS, the validation of
 * the inventory already warns.
 */
export function peerPortProblems(cluster: Cluster, store: PkiStore | undefined): Problem[] {
  const facts = cluster.auth && cluster.tls.mode !== 'off' ? openPeerPort(peerPortOf(cluster, store)) : undefined
  return facts === undefined ? [] : [{ error: new DeployError(facts), warning: true }]
}

/** Returns undefined if only members are admitted. */
export function openPeerPort(port: PeerPortPolicy): ErrorFacts | undefined {
  const code = 'peer-port-open'
  if (port.admits === 'members') return undefined
  if (port.admits === 'everyone')
    return {
      code,
      message:
        "with tls.mode 'off', roles isolate nothing: the peer port admits everyone, and etcd checks no roles there",
      next: suggest`tls enable`,
    }
  if (port.admits === 'clients')
    return {
      code,
      message: 'the peer port admits the certificates of clients, and etcd checks no roles there',
      next: [
        `if authentication is still off, this includes the change: ${suggest`auth enable`}`,
        `otherwise admit only members, without downtime: ${suggest`tls isolate-peers`}`,
      ],
    }
  const { clients, unlimited } = port
  const whom = unlimited.length > 0 ? `of ${unlimited.join(', ')} admits all clients` : `admits ${clients.join(', ')}`
  return {
    code,
    message: `the peer port ${whom}, and etcd checks no roles there`,
    next: 'in the settings of all members, set peer-cert-allowed-cn or peer-cert-allowed-hostname to a name that no client has',
  }
}
