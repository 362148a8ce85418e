import { createHash } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'

import type { Cluster, NodeName } from '#inventory/model.ts'

/** Redirects connections from this host to `from` so that they reach `to`. */
export interface AddressTranslation {
  from: { address: string; port: number }
  to: { address: string; port: number }
}

/**
 * The names under which a host keeps the redirects of this cluster. They follow from the service name, because other
 * clusters may use the same host.
 */
export interface TranslationNames {
  /** The chain of iptables, at most 28 characters, and the prefix of systemd's units. */
  chain: string
  /** The table of nft. */
  table: string
  /** The label of an address, at most 15 characters. */
  label: string
}

export function translationNames({ service: { name } }: Pick<Cluster, 'service'>): TranslationNames {
  const sum = createHash('sha256').update(name).digest('hex')
  const chain = `etcd-deploy-${name}`
  return {
    chain: chain.length <= 28 ? chain : `etcd-deploy-${sum.slice(0, 16)}`,
    table: `etcd_deploy_${/^[A-Za-z0-9]+$/.test(name) ? name : sum.slice(0, 16)}`,
    label: `lo:ed${sum.slice(0, 8)}`,
  }
}

/**
 * Returns the redirects that a host needs while `change-ip` recovers a cluster without quorum: from the old peer
 * address (`formerly`) of each other member that moves to its new one. A DNS name needs none, because it resolves to
 * the new address.
 */
export function translationsFor(cluster: Cluster, host: NodeName): AddressTranslation[] {
  return cluster.nodes.flatMap(({ name, peer, formerly }) => {
    if (name === host || formerly === undefined) return []
    const from = formerly.peer
    const same = from.address === peer.address && from.port === peer.port
    const bothAddresses = [from, peer].every(({ address }) => isIPv4(address) || isIPv6(address))
    return same || !bothAddresses
      ? []
      : [{ from: { address: from.address, port: from.port }, to: { address: peer.address, port: peer.port } }]
  })
}

/** A redirect cannot lead from IPv4 to IPv6 or back. */
export function crossesFamilies({ from, to }: AddressTranslation): boolean {
  return isIPv6(from.address) !== isIPv6(to.address)
}
