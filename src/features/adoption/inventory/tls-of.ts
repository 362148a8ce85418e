import type { Raw } from '#editing/answers.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { demandsCertificate, leafOf, revocationsOf } from '#found/admission.ts'
import { canonicalAddress, isAddress, sanProblem } from '#inventory/network/address.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import type { SurveyedMember } from '../survey/survey.ts'

/** The `tls` of the inventory: who may connect now, and what later certificates must have to serve the same clients. */
export function tlsOf(members: readonly SurveyedMember[], version: string): Raw {
  const etcds = members.flatMap(({ etcd }) => etcd ?? [])
  // The only member of a cluster may serve its clients with TLS, and no peers.
  const urls = members.flatMap(({ entry, etcd }) =>
    members.length === 1 ? (etcd?.settings['listen-client-urls']?.split(',') ?? entry.clientUrls) : entry.peerUrls,
  )
  if (!urls.some((url) => url.startsWith('https:'))) return { mode: 'off' }
  const demands = etcds.some(({ settings }) => demandsCertificate(settings, version, 'client'))
  const isLogin = etcds.some(({ settings }) => settings['client-cert-auth'] === 'true')
  const key = etcds.find(({ settings }) => settings['cipher-suites']?.includes('_RSA_'))
  const keyType = key && leafOf(key, 'client')?.key
  const revoked = revocationsOf(etcds).map(({ serial }) => serial)
  const isByName = hasNamesOnly(members)
  const sans = commonNames(members, isByName)
  return {
    ...(!demands && { mode: 'server' }),
    ...(demands && !isLogin && { clientCertAuth: false }),
    ...(keyType?.startsWith('rsa') === true && { key: keyType }),
    ...(isByName && { ipAddresses: false }),
    ...(sans.length > 0 && { sans }),
    ...(revoked.length > 0 && { revoked }),
  }
}

function hasNamesOnly(members: readonly SurveyedMember[]): boolean {
  const leaves = members.flatMap(({ etcd }) =>
    etcd === undefined ? [] : [leafOf(etcd, 'client'), leafOf(etcd, 'peer')],
  )
  const addresses = leaves.flatMap((leaf) => leaf?.ipAddresses ?? []).filter((address) => !isLoopback(address))
  return leaves.some((leaf) => leaf !== undefined) && addresses.length === 0 && !hostsOf(members).some(isOutside)
}

/** Names in all server certificates that belong to no member, such as that of a load balancer. */
function commonNames(members: readonly SurveyedMember[], isByName: boolean): string[] {
  const leaves = members.flatMap(({ etcd }) => (etcd && leafOf(etcd, 'client')) ?? [])
  const [first = [], ...others] = leaves.map((leaf) => [...leaf.dnsNames, ...leaf.ipAddresses].map(canonicalAddress))
  const known = new Set([
    ...hostsOf(members),
    ...members.flatMap(({ entry, address }) => [entry.name, address]),
    'localhost',
    '0.0.0.0',
    '::',
    ...(isByName ? [] : ['127.0.0.1', '::1']),
  ])
  return [...new Set(first)].filter(
    (name) => !known.has(name) && sanProblem(name) === undefined && others.every((names) => names.includes(name)),
  )
}

function hostsOf(members: readonly SurveyedMember[]): string[] {
  return members.flatMap(({ entry }) =>
    [...entry.peerUrls, ...entry.clientUrls].flatMap((url) => placeIn(url)?.address ?? []),
  )
}

function isOutside(host: string): boolean {
  return isAddress(host) && !isLoopback(host)
}
