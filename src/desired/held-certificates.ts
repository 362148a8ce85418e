import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Returns the serial numbers of the server, peer and admin certificates that are installed on a host. */
export function heldSerials(cluster: Cluster, host: ReachedHost): string[] {
  const { serverCert, peerCert, adminCert } = layoutOf(cluster)
  return [serverCert, peerCert, adminCert].flatMap((path) => certificatesInHostFile(host, path)[0]?.serial ?? [])
}
