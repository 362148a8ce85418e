import { layoutOf } from '#deployed/layout.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import type { ReachedHost } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { TrustedCas } from '#pki/takeback/generations.ts'

/**
 * Returns the generations of CAs that a majority of `hostCount` hosts trusts, the oldest first. A generation is one CA
 * each for servers, peers and clients; there are two during a CA rotation. A bundle names each CA once, so a CA that
 * signs in two generations makes its bundle shorter than the others.
 */
export function trustedGenerations(cluster: Cluster, hosts: readonly ReachedHost[], hostCount: number): TrustedCas[] {
  const layout = layoutOf(cluster)
  const agreedIn = (path: string): Certificate[] =>
    agreed(
      hosts.map((hostState) => certificatesInHostFile(hostState, path)),
      hostCount,
    )
  // etcdctl's CA file has the CAs of the server certificates.
  const servers = agreedIn(layout.adminCa)
  const peers = agreedIn(layout.peerCa)
  const admitted = agreedIn(layout.clientCa)
  // If a signer signs only server certificates, the client port also admits a separate CA of the peers.
  const admitsPeers =
    servers.some((ca) => !has(admitted, ca)) && peers.every((ca) => has(admitted, ca)) && admitted.length > peers.length
  const clients = admitsPeers ? admitted.filter((ca) => !has(peers, ca)) : admitted
  return Array.from({ length: Math.max(servers.length, peers.length, clients.length) }).flatMap((_, index) => {
    const [server, peer, client] = [servers, peers, clients].map((cas) => cas[index] ?? cas.at(-1))
    return server && peer && client ? [{ server, peer, client }] : []
  })
}

/** The CAs that a host trusts beyond these generations. */
export function otherCas(cluster: Cluster, hostState: ReachedHost, generations: readonly TrustedCas[]): Certificate[] {
  const { adminCa, peerCa, clientCa } = layoutOf(cluster)
  const trusted = generations.flatMap((cas) => Object.values(cas))
  return distinct([adminCa, peerCa, clientCa].flatMap((path) => certificatesInHostFile(hostState, path))).filter(
    (ca) => !has(trusted, ca),
  )
}

/**
 * Returns the CAs that a majority of hosts trusts, sorted by their average position in the bundles. The order shows the
 * target CA of a rotation, so a single host must not decide it.
 */
function agreed(bundles: readonly Certificate[][], hostCount: number): Certificate[] {
  const holders = (ca: Certificate): Certificate[][] => bundles.filter((bundle) => has(bundle, ca))
  const cas = distinct(bundles.flat()).filter((ca) => holders(ca).length >= quorumOf(hostCount))
  const averagePosition = (ca: Certificate): number => {
    const positions = holders(ca).map((bundle) =>
      distinct(bundle)
        .filter((each) => has(cas, each))
        .findIndex(({ fingerprint }) => fingerprint === ca.fingerprint),
    )
    return positions.reduce((sum, position) => sum + position, 0) / positions.length
  }
  return cas.toSorted(
    (a, b) => averagePosition(a) - averagePosition(b) || a.notBefore.getTime() - b.notBefore.getTime(),
  )
}

function has(cas: readonly Certificate[], { fingerprint }: Certificate): boolean {
  return cas.some((ca) => ca.fingerprint === fingerprint)
}

function distinct(cas: readonly Certificate[]): Certificate[] {
  return [...new Map(cas.map((ca) => [ca.fingerprint, ca])).values()]
}
