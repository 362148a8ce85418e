import { isIPv6 } from 'node:net'

import { usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { addressProblem, canonicalAddress, isAddress } from '#inventory/network/address.ts'
import type { PkiStore } from '#pki/store.ts'
import { namesCover, serverNames, toAddNames } from './server-names.ts'

/**
 * Returns the zone file lines by which `etcdctl --discovery-srv DOMAIN` finds the members. `requestedDomain` is
 * `--domain`.
 */
export function dnsRecords(cluster: Cluster, store: PkiStore | undefined, requestedDomain: string | undefined): string {
  const domain = domainOf(cluster, requestedDomain)
  const hasTls = cluster.tls.mode !== 'off'
  if (hasTls) refuseMissingNames(cluster, store, domain)
  const service = hasTls ? '_etcd-client-ssl' : '_etcd-client'
  const members = targetsIn(cluster, domain)
  return [
    ...members.map(({ node, target }) => `${service}._tcp.${domain}. 300 IN SRV 0 0 ${node.client.port} ${target}.\n`),
    ...members.flatMap(({ target, addresses }) =>
      addresses.map((address) => `${target}. 300 IN ${isIPv6(address) ? 'AAAA' : 'A'} ${address}\n`),
    ),
  ].join('')
}

/**
 * The SRV target of each member. A target must be a DNS name, so a member that advertises only addresses gets one below
 * `domain`.
 */
function targetsIn({ nodes }: Cluster, domain: string) {
  const areNamesDnsLabels = nodes.every(({ name }) => /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/i.test(name))
  return nodes.map((node, index) => {
    const dnsName = node.client.advertise.find((address) => !isAddress(address))
    const target = dnsName ?? `${areNamesDnsLabels ? node.name.toLowerCase() : `etcd${index + 1}`}.${domain}`
    return { node, target, addresses: dnsName === undefined ? node.client.advertise : [] }
  })
}

function domainOf({ tls }: Cluster, requestedDomain: string | undefined): string {
  const names = tls.sans.filter((name) => !isAddress(name) && !name.startsWith('*'))
  const text = requestedDomain ?? (names.length === 1 ? names[0] : undefined)
  if (text === undefined)
    throw usageError('--for dns needs the domain of the records', `add --domain ${names[0] ?? 'etcd.example.com'}`)
  const problem = isAddress(text) ? `${text} is an address, not a domain` : addressProblem(text)
  if (problem !== undefined) throw usageError(`--domain: ${problem}`)
  return canonicalAddress(text)
}

/**
 * Throws if the certificates lack a name that etcdctl checks: the record's target, or the domain with
 * `--insecure-discovery=false`.
 */
function refuseMissingNames(cluster: Cluster, store: PkiStore | undefined, domain: string): void {
  const missingByMember = targetsIn(cluster, domain).flatMap(({ node, target, addresses }) => {
    const names = serverNames(cluster, store, node)
    return [
      ...(namesCover(names, domain) ? [] : [domain]),
      // Only a target that was made up in `targetsIn` has `addresses`. A wildcard covers all such targets.
      ...(addresses.length === 0 || namesCover(names, target) ? [] : [`*.${domain}`]),
    ]
  })
  const missing = [...new Set(missingByMember)]
  if (missing.length === 0) return
  throw usageError(
    `etcdctl --discovery-srv would reject the members, whose certificates lack ${missing.join(' and ')}`,
    toAddNames(cluster, missing),
  )
}
