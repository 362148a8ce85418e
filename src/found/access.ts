import { placeIn } from '#etcd/reported-url.ts'
import { isWildcard } from '#inventory/network/urls.ts'
import type { Certificate } from '#pki/certificate.ts'
import { admits, caFileOf, issuerOf } from './admission.ts'
import { certificateAt, fileOf, type CertificateFile, type FoundEtcd } from './etcd.ts'

/**
 * Describes how programs reach the etcd on their host, with that host's paths. Without TLS, the paths of the
 * certificates are empty.
 */
export interface FoundAccess {
  url: string
  /** Undefined if no etcdctl was found. */
  etcdctl: string | undefined
  ca: string
  cert: string
  key: string
}

/** Chooses a URL and a client certificate that the member accepts. */
export function accessTo(etcd: FoundEtcd, now: Date): FoundAccess {
  const { settings, etcdctl } = etcd
  const server = certificateAt(etcd, fileOf(etcd, 'cert-file'))?.chain[0]
  const url = urlFor(settings, server)
  if (!url.startsWith('https:') || server === undefined) return { url, etcdctl, ca: '', cert: '', key: '' }
  const client = clientCertificates(etcd, now)[0]
  // Without a CA, etcdctl does not verify the member, which runs on the same host.
  const ca = server.notAfter > now && isNamed(url, server) ? caFileOf(etcd, server)?.path : undefined
  return { url, etcdctl, ca: ca ?? '', cert: client?.cert.path ?? '', key: client?.key ?? '' }
}

/** etcdctl checks that the certificate contains the address, so prefer one that it contains. */
function urlFor(settings: FoundEtcd['settings'], server: Certificate | undefined): string {
  const listens = (settings['listen-client-urls'] ?? 'http://localhost:2379').split(',')
  const advertised = (settings['advertise-client-urls'] ?? '').split(',').filter((url) => url !== '')
  const local = listens.flatMap((url) => {
    const place = placeIn(url)
    if (place === undefined) return []
    return isWildcard(place.address)
      ? [url.replace(/0\.0\.0\.0|\[::\]/, (any) => (any === '[::]' ? '[::1]' : '127.0.0.1'))]
      : [url]
  })
  const all = [...local, ...advertised].filter((url) => /^https?:/.test(url))
  return all.find((url) => isNamed(url, server)) ?? all[0] ?? 'http://127.0.0.1:2379'
}

function isNamed(url: string, server: Certificate | undefined): boolean {
  const { address = '' } = placeIn(url) ?? {}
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
export function clientCertificates(etcd: FoundEtcd, now: Date): ClientCertificate[] {
  return etcd.certificates
    .flatMap((cert): (ClientCertificate & { rank: number })[] => {
      const [leaf] = cert.chain
      const key = keyOf(etcd, cert.path)
      if (leaf === undefined || key === undefined || leaf.isCa || leaf.notAfter <= now) return []
      if (leaf.usages.length > 0 && !leaf.usages.some((usage) => usage === 'clientAuth' || usage === 'any')) return []
      if (!admits(etcd, leaf)) return []
      return [{ cert, key, rank: rankOf(leaf, cert.path) }]
    })
    .toSorted((one, other) => one.rank - other.rank)
}

function rankOf({ name, usages }: Certificate, path: string): number {
  if (name.cn === 'root') return 0
  if (usages.length > 0 && !usages.includes('serverAuth')) return /etcd|client|admin|health/.test(path) ? 1 : 2
  return /client|admin/.test(path) ? 3 : 4
}

/**
 * Finds the key of a certificate. The settings name the member's own keys. Other keys are beside their certificates,
 * under the names that cfssl, openssl and other tools give them.
 */
export function keyOf(etcd: FoundEtcd, cert: string): string | undefined {
  for (const kind of ['', 'peer-'])
    if (fileOf(etcd, `${kind}cert-file`) === cert) return fileOf(etcd, `${kind}key-file`)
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

/** The key of the CA lies on most hosts beside its certificate. By default, it is the CA of the server. */
export function caKeyOf(etcd: FoundEtcd, ca = issuerOf(etcd)): { cert: string; key: string } | undefined {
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
