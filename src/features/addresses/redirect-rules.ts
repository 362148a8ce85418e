import { createHash } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'

import type { Cluster, NodeName } from '#inventory/model.ts'

/** Redirects connections from this host to `from` so that they reach `to`. */
export interface Translation {
  from: { address: string; port: number }
  to: { address: string; port: number }
}

/** The names of this cluster's redirects on its hosts, which other clusters may use too. */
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
 * The redirects that a host needs: from the previous peer addresses of all other members that move. A DNS name needs
 * none, because it resolves to the new address.
 */
export function translationsFor(cluster: Cluster, host: NodeName): Translation[] {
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
export function crossesFamilies({ from, to }: Translation): boolean {
  return isIPv6(from.address) !== isIPv6(to.address)
}
