import { layoutOf } from '#deployed/layout.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { observeWires, type ObservedWire } from '#observe/network/tls-endpoints.ts'
import type { ObservedState } from '#observe/state.ts'
import { readCertificates, type Certificate } from '#pki/certificate.ts'
import { hostAdminName, ownClient } from '#pki/own-client.ts'
import type { PkiStore } from '#pki/store.ts'
import { warnOfOlderPki } from '#preflight/certificates/pki-current.ts'
import type { ObservedCertificate } from './entry.ts'

export interface ObservedCertificates {
  seen: ObservedCertificate[]
  /** Certificates that could not be read, and why. */
  notSeen: { host: string; what: string; why: string }[]
}

/** Reads the certificates on the hosts' disks, and those that the members serve in TLS handshakes. */
export async function observeCertificates(context: ObserveContext, store: PkiStore): Promise<ObservedCertificates> {
  const { cluster } = context
  const [observed, wires] = await Promise.all([
    observeHosts(context),
    cluster.tls.mode === 'off' ? new Map() : observeWires(context, wireCredentials(cluster, store), 'metrics'),
  ])
  await warnOfOlderPki(context, observed, store)
  return observedCertificates(cluster, observed, wires, store)
}

/**
 * Collects the certificates from the hosts' files, and from `wires`, the results of TLS handshakes with each member.
 */
export function observedCertificates(
  cluster: Cluster,
  { hosts }: ObservedState,
  wires: ReadonlyMap<string, ObservedWire>,
  store?: PkiStore,
): ObservedCertificates {
  const result: ObservedCertificates = { seen: [], notSeen: [] }
  for (const { name: host } of cluster.nodes) {
    const hostState = hosts.get(host)
    if (hostState?.kind === 'reached') {
      // Hosts that an older release has set up have the controller's admin certificate until the next `up`.
      const admin = store?.issued.some(({ name }) => name === hostAdminName(host)) ? hostAdminName(host) : ownClient
      result.seen.push(...onDisk(cluster, { host, admin }, (path) => hostState.files.get(path)?.text))
    } else result.notSeen.push({ host, what: 'its files', why: hostState?.error.message ?? 'no connection was made' })
    const wire = wires.get(host)
    for (const use of ['server', 'peer'] as const) {
      const served = wire?.[use]
      const name = memberLeafName(cluster, host)
      if (served?.kind === 'served')
        result.seen.push({ host, where: 'served', use, name, certificate: served.certificate })
      else if (served !== undefined)
        result.notSeen.push({ host, what: `the ${use} certificate that it serves`, why: served.why })
    }
  }
  return result
}

function onDisk(
  cluster: Cluster,
  { host, admin }: { host: string; admin: string },
  textOf: (path: string) => string | undefined,
): ObservedCertificate[] {
  const at = layoutOf(cluster)
  const member = memberLeafName(cluster, host)
  const bundles = { 'client-ca.crt': at.clientCa, 'peer-ca.crt': at.peerCa, 'admin ca.crt': at.adminCa }
  const leaves = [
    { use: 'server', name: member, path: at.serverCert },
    { use: 'peer', name: member, path: at.peerCert },
    { use: 'client', name: admin, path: at.adminCert },
  ] as const
  return [
    ...Object.entries(bundles).flatMap(([name, path]) =>
      certificatesIn(textOf(path)).map((certificate) => ({ use: 'CA' as const, name, certificate })),
    ),
    ...leaves.flatMap(({ path, ...about }) =>
      certificatesIn(textOf(path))
        .slice(0, 1)
        .map((certificate) => ({ ...about, certificate })),
    ),
  ].map((each) => ({ host, where: 'disk', ...each }))
}

/** Ignores a file without valid certificates: `up` reports it and writes it again. */
function certificatesIn(text: string | undefined): Certificate[] {
  try {
    return readCertificates(text ?? '')
  } catch {
    return []
  }
}
