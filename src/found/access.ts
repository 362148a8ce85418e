import { socketAddressIn } from '#etcd/reported-url.ts'
import { isWildcard } from '#inventory/network/urls.ts'
import type { Certificate } from '#pki/certificate.ts'
import { admitsClientCertificate, caFileOf, issuerOf } from './admission.ts'
import { certificateAt, fileOf, type CertificateFile, type UnmanagedEtcd } from './etcd.ts'

/**
 * How etcdctl reaches an etcd that etcd-deploy has not set up ("unmanaged"), from that etcd's own host. All paths are
 * those on the host. Without TLS, the paths of the certificates are empty.
 */
export interface UnmanagedAccess {
  url: string
  /** Undefined if no etcdctl was found. */
  etcdctl: string | undefined
  ca: string
  cert: string
  key: string
}

/** Chooses a URL and a client certificate that the member accepts. */
export function accessTo(etcd: UnmanagedEtcd, now: Date): UnmanagedAccess {
  const { settings, etcdctl } = etcd
  const server = certificateAt(etcd, fileOf(etcd, 'cert-file'))?.chain[0]
  const url = urlFor(settings, server)
  if (!url.startsWith('https:') || server === undefined) return { url, etcdctl, ca: '', cert: '', key: '' }
  const client = acceptedClientCertificates(etcd, now)[0]
  // etcdctl would reject a server certificate that has expired or lacks the address. In that case leave `ca` empty,
  // which turns the verification off: etcdctl and the member are on the same host.
  const ca = server.notAfter > now && isInCertificate(url, server) ? caFileOf(etcd, server)?.path : undefined
  return { url, etcdctl, ca: ca ?? '', cert: client?.cert.path ?? '', key: client?.key ?? '' }
}

/**
 * Chooses among the URLs at which the member listens or that it advertises. Prefers one whose address is in the server
 * certificate, as etcdctl checks that.
 */
function urlFor(settings: UnmanagedEtcd['settings'], server: Certificate | undefined): string {
  const listenUrls = (settings['listen-client-urls'] ?? 'http://localhost:2379').split(',')
  const advertised = (settings['advertise-client-urls'] ?? '').split(',').filter((url) => url !== '')
  const dialable = listenUrls.flatMap((url) => {
    const endpoint = socketAddressIn(url)
    if (endpoint === undefined) return []
    return isWildcard(endpoint.address)
      ? [url.replace(/0\.0\.0\.0|\[::\]/, (any) => (any === '[::]' ? '[::1]' : '127.0.0.1'))]
      : [url]
  })
  const candidates = [...dialable, ...advertised].filter((url) => /^https?:/.test(url))
  return candidates.find((url) => isInCertificate(url, server)) ?? candidates[0] ?? 'http://127.0.0.1:2379'
}

function isInCertificate(url: string, server: Certificate | undefined): boolean {
  const { address = '' } = socketAddressIn(url) ?? {}
  const names = [...(server?.ipAddresses ?? []), ...(server?.dnsNames ?? [])]
  return names.includes(address) || names.includes(address.replace(/^[^.]+/, '*'))
}

export interface ClientCertificate {
  cert: CertificateFile
  key: string
}

/**
 * Returns the client certificates on the host that the member accepts, best first. The order matters because, with
 * authentication, only the user root may do everything.
 */
export function acceptedClientCertificates(etcd: UnmanagedEtcd, now: Date): ClientCertificate[] {
  return etcd.certificates
    .flatMap((cert): (ClientCertificate & { rank: number })[] => {
      const [leaf] = cert.chain
      const key = keyPathOf(etcd, cert.path)
      if (leaf === undefined || key === undefined || leaf.isCa || leaf.notAfter <= now) return []
      if (leaf.usages.length > 0 && !leaf.usages.some((usage) => usage === 'clientAuth' || usage === 'any')) return []
      if (!admitsClientCertificate(etcd, leaf)) return []
      return [{ cert, key, rank: rankOf(leaf, cert.path) }]
    })
    .toSorted((one, other) => one.rank - other.rank)
}

/**
 * Lower is better: the user root, then certificates only for clients, then those that also serve. Within a group, a
 * path that suggests an administrator or a health check comes first.
 */
function rankOf({ name, usages }: Certificate, path: string): number {
  if (name.cn === 'root') return 0
  if (usages.length > 0 && !usages.includes('serverAuth')) return /etcd|client|admin|health/.test(path) ? 1 : 2
  return /client|admin/.test(path) ? 3 : 4
}

/**
 * Finds the key of a certificate. The settings name the member's own keys. Other keys are beside their certificates,
 * under the names that cfssl, openssl and other tools give them.
 */
export function keyPathOf(etcd: UnmanagedEtcd, cert: string): string | undefined {
  for (const kind of ['', 'peer-'])
    if (fileOf(etcd, `${kind}cert-file`) === cert) return fileOf(etcd, `${kind}key-file`)
  // One PEM file may hold both the certificate and its key.
  if (etcd.keys.includes(cert)) return cert
  const base = cert.replace(/\.[a-z]+$/, '')
  const names = [
    `${base}.key`,
    `${base}-key.pem`,
    `${base}.key.pem`,
    `${base}_key.pem`,
    `${base.replace(/-?(cert|crt)$/, '')}-key.pem`,
    `${base.replace(/cert$/, 'key')}.pem`,
  ]
  return names.find((name) => name !== cert && etcd.keys.includes(name))
}

/**
 * Finds the private key of a CA, which most hosts keep beside its certificate. The default is the CA of the server
 * certificate.
 */
export function caKeyOf(etcd: UnmanagedEtcd, ca = issuerOf(etcd)): { cert: string; key: string } | undefined {
  if (ca === undefined) return undefined
  const copies = etcd.certificates.filter(({ chain }) =>
    chain.some(({ fingerprint }) => fingerprint === ca.fingerprint),
  )
  for (const { path } of copies) {
    const base = path.replace(/\.[a-z]+$/, '')
    const key = [`${base}.key`, `${base}-key.pem`, `${base}.key.pem`, `${base.replace(/cert$/, 'key')}.pem`].find(
      (name) => etcd.keys.includes(name),
    )
    if (key !== undefined) return { cert: path, key }
  }
  return undefined
}
