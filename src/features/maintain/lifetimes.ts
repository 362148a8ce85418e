import { layoutOf } from '#deployed/layout.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesOnDisk } from '#observe/member-certificates.ts'
import type { Certificate } from '#pki/certificate.ts'
import { newestClientLeaf } from '#pki/client-files.ts'
import { lifetimeMs } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusFacts } from '#session/status-section.ts'

export interface Lifetime {
  /** `server`, `peer`, `admin`, or `client NAME`. */
  use: string
  /** The shortest time between the start and the end of validity of these certificates. */
  seconds: number
}

/** The real lifetimes of the certificates on the hosts, as a signer may ignore the inventory. */
export function memberLifetimes(facts: StatusFacts): Lifetime[] {
  const { cluster } = facts
  if (cluster.tls.mode === 'off') return []
  const layout = layoutOf(cluster)
  const onHosts = (path: string): Certificate[][] =>
    cluster.nodes.map(({ name }) => certificatesOnDisk(facts, name, path))
  const cas = [layout.clientCa, layout.peerCa].flatMap(onHosts).flat()
  return Object.entries({ server: layout.serverCert, peer: layout.peerCert, admin: layout.adminCert }).flatMap(
    ([use, path]) => {
      const leaves = onHosts(path).flatMap((chain) => chain.slice(0, 1))
      return shortest(use, leaves, cas)
    },
  )
}

export function clientLifetimes({ tls }: Cluster, store: PkiStore | undefined): Lifetime[] {
  if (store === undefined || tls.mode === 'off') return []
  return usableClients(store).flatMap((name) => {
    const certificate = newestClientLeaf(store, name)?.certificate
    return certificate === undefined ? [] : shortest(`client ${name}`, [certificate], store.cas())
  })
}

/** Leaves out clients of `certs issue`, which `maintain` does not renew. */
export function shortestRenewed({ tls }: Cluster, lifetimes: readonly Lifetime[]): number | null {
  const uses = ['server', 'peer', 'admin', ...Object.keys(tls.clients).map((name) => `client ${name}`)]
  const all = lifetimes.filter(({ use }) => uses.includes(use)).map(({ seconds }) => seconds)
  return all.length === 0 ? null : Math.min(...all)
}

/** Ignores certificates that expire with their CA: they were shortened, and no schedule can extend them. */
function shortest(use: string, leaves: readonly Certificate[], cas: readonly Certificate[]): Lifetime[] {
  const fullLength = leaves.filter(({ notAfter }) => cas.every((ca) => ca.notAfter.getTime() !== notAfter.getTime()))
  return fullLength.length === 0 ? [] : [{ use, seconds: Math.min(...fullLength.map(lifetimeMs)) / 1000 }]
}
