import { isIPv6 } from 'node:net'

import { usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { addressProblem, canonicalAddress, isAddress } from '#inventory/network/address.ts'
import type { PkiStore } from '#pki/store.ts'
import { covers, serverNames, toAddNames } from './server-names.ts'

/** Returns the zone file lines by which `etcdctl --discovery-srv DOMAIN` finds the members. `given` is `--domain`. */
export function dnsRecords(cluster: Cluster, store: PkiStore | undefined, given: string | undefined): string {
  const domain = domainOf(cluster, given)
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

/** The target of an SRV record must be a name, so a member that advertises only addresses gets one. */
function targetsIn({ nodes }: Cluster, domain: string) {
  const areLabels = nodes.every(({ name }) => /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/i.test(name))
  return nodes.map((node, index) => {
    const named = node.client.advertise.find((address) => !isAddress(address))
    const target = named ?? `${areLabels ? node.name.toLowerCase() : `etcd${index + 1}`}.${domain}`
    return { node, target, addresses: named === undefined ? node.client.advertise : [] }
  })
}

function domainOf({ tls }: Cluster, given: string | undefined): string {
  const names = tls.sans.filter((name) => !isAddress(name) && !name.startsWith('*'))
  const text = given ?? (names.length === 1 ? names[0] : undefined)
  if (text === undefined)
    throw usageError('--for dns needs the domain of the records', `add --domain ${names[0] ?? 'etcd.example.com'}`)
  const problem = isAddress(text) ? `${text} is an address, not a domain` : addressProblem(text)
  if (problem !== undefined) throw usageError(`--domain: ${problem}`)
  return canonicalAddress(text)
}

/** etcdctl checks a certificate against the record's target, or against the domain if `--insecure-discovery=false`. */
function refuseMissingNames(cluster: Cluster, store: PkiStore | undefined, domain: string): void {
  const ofEach = targetsIn(cluster, domain).flatMap(({ node, target, addresses }) => {
    const names = serverNames(cluster, store, node)
    return [
      ...(covers(names, domain) ? [] : [domain]),
      ...(addresses.length === 0 || covers(names, target) ? [] : [`*.${domain}`]),
    ]
  })
  const missing = [...new Set(ofEach)]
  if (missing.length === 0) return
  throw usageError(
    `etcdctl --discovery-srv would reject the members, whose certificates lack ${missing.join(' and ')}`,
    toAddNames(cluster, missing),
  )
}
