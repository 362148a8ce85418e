import type { Raw } from '#editing/answers.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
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
  const needsClientCertificate = etcds.some(({ settings }) => demandsCertificate(settings, version, 'client'))
  const isCommonNameLogin = etcds.some(({ settings }) => settings['client-cert-auth'] === 'true')
  // Cipher suites for RSA work only if later certificates have RSA keys too.
  const rsaMember = etcds.find(({ settings }) => settings['cipher-suites']?.includes('_RSA_'))
  const keyType = rsaMember && leafOf(rsaMember, 'client')?.key
  const revoked = revocationsOf(etcds).map(({ serial }) => serial)
  const omitsIpAddresses = hasNamesOnly(members)
  const sans = sharedSans(members, omitsIpAddresses)
  return {
    ...(!needsClientCertificate && { mode: 'server' }),
    ...(needsClientCertificate && !isCommonNameLogin && { clientCertAuth: false }),
    ...(keyType?.startsWith('rsa') === true && { key: keyType }),
    ...(omitsIpAddresses && { ipAddresses: false }),
    ...(sans.length > 0 && { sans }),
    ...(revoked.length > 0 && { revoked }),
  }
}

/** Whether the members' certificates and URLs use only DNS names, apart from loopback addresses. */
function hasNamesOnly(members: readonly SurveyedMember[]): boolean {
  const leaves = members.flatMap(({ etcd }) =>
    etcd === undefined ? [] : [leafOf(etcd, 'client'), leafOf(etcd, 'peer')],
  )
  const addresses = leaves.flatMap((leaf) => leaf?.ipAddresses ?? []).filter((address) => !isLoopback(address))
  return leaves.some((leaf) => leaf !== undefined) && addresses.length === 0 && !hostsOf(members).some(isNonLoopbackIp)
}

/** Names in all server certificates that belong to no member, such as that of a load balancer. */
function sharedSans(members: readonly SurveyedMember[], omitsIpAddresses: boolean): string[] {
  const leaves = members.flatMap(({ etcd }) => (etcd && leafOf(etcd, 'client')) ?? [])
  const [first = [], ...others] = leaves.map((leaf) => [...leaf.dnsNames, ...leaf.ipAddresses].map(canonicalAddress))
  const known = new Set([
    ...hostsOf(members),
    ...members.flatMap(({ entry, address }) => [entry.name, address]),
    'localhost',
    '0.0.0.0',
    '::',
    ...(omitsIpAddresses ? [] : ['127.0.0.1', '::1']),
  ])
  return [...new Set(first)].filter(
    (name) => !known.has(name) && sanProblem(name) === undefined && others.every((names) => names.includes(name)),
  )
}

function hostsOf(members: readonly SurveyedMember[]): string[] {
  return members.flatMap(({ entry }) =>
    [...entry.peerUrls, ...entry.clientUrls].flatMap((url) => socketAddressIn(url)?.address ?? []),
  )
}

function isNonLoopbackIp(host: string): boolean {
  return isAddress(host) && !isLoopback(host)
}
