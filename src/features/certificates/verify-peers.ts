import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'

import pLimit from 'p-limit'

import { DeployError } from '#base/errors.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import type { Host } from '#host/host.ts'
import type { Node } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { shakeHands } from '#observe/network/tls-handshake.ts'
import { namesHost } from '#pki/names-host.ts'
import type { Sans } from '#pki/sans.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { askVersion } from './ask-version.ts'

export interface PeerProof {
  /** The number of successful handshakes. Each pair of members is tested in both directions. */
  proved: number
  failed: { from: string; to: string; answered: string }[]
  /** Pairs without a connection or an answer. For example, sshd may forbid forwarding, or a host may be busy. */
  notSeen: { from: string; to: string; why: string }[]
}

/**
 * Tests the peer certificate of each member with every other member, from its own host. Existing connections prove
 * nothing, as they keep the certificates with which they were opened.
 */
export async function provePeers(
  { cluster, connections, signal }: Omit<ObserveContext, 'emit'>,
  store: PkiStore,
): Promise<PeerProof> {
  const proof: PeerProof = { proved: 0, failed: [], notSeen: [] }
  const limit = pLimit(handshakesAtOnce)
  const pairs = cluster.nodes.flatMap((from) => cluster.nodes.filter((to) => to !== from).map((to) => ({ from, to })))
  const trusted = store.trust().peer.map(({ pem }) => pem)
  await Promise.all(
    pairs.map(({ from, to }) =>
      limit(async () => {
        const [dialling, dialled] = [connections.get(from.name), connections.get(to.name)]
        const leaf = store.leaf(memberLeafName(cluster, from.name), 'peer')
        // The member of an unreachable host may be stopped.
        if (dialling?.kind !== 'connected' || dialled?.kind !== 'connected' || leaf === undefined) return
        const pair = { from: from.name, to: to.name }
        const within = AbortSignal.any([signal, AbortSignal.timeout(5000)])
        try {
          const socket = await dial(dialling.host, to, within)
          if ('why' in socket) proof.notSeen.push({ ...pair, ...socket })
          else {
            await shakeHandsAsPeer(socket, to, { leaf, trusted }, within)
            proof.proved++
          }
        } catch (error) {
          signal.throwIfAborted()
          // A member that rejects a certificate says so, or closes the connection.
          if (within.aborted) proof.notSeen.push({ ...pair, why: lateText })
          else proof.failed.push({ ...pair, answered: wordsOf(error) })
        }
      }),
    ),
  )
  return proof
}

const handshakesAtOnce = 8
const lateText = 'no answer within 5 s'

async function dial(host: Host, { peer }: Node, signal: AbortSignal): Promise<Duplex | { why: string }> {
  try {
    return await host.dial(peer.address, peer.port, signal)
  } catch (error) {
    return { why: wordsOf(error) }
  }
}

async function shakeHandsAsPeer(
  socket: Duplex,
  { peer }: Node,
  { leaf, trusted }: { leaf: StoredLeaf; trusted: string[] },
  signal: AbortSignal,
): Promise<void> {
  socket.on('error', () => {})
  try {
    // Members trust an imported issuing CA without its root, too.
    const trust = { host: peer.address, ca: trusted, allowPartialTrustChain: true }
    const { secure, certificate } = await shakeHands(socket, leaf, signal, trust)
    refuseUntrusted(secure)
    refuseOtherNames(certificate, peer.address)
    const status = await askVersion(secure, signal)
    if (status !== 200) throw new Error(`/version answered with status ${status}`)
  } finally {
    socket.destroy()
  }
}

/** Ignores errors about the validity period: the controller's clock may be wrong, and members use their own. */
function refuseUntrusted(secure: TLSSocket): void {
  // In spite of its type, this is a string.
  const problem = String(secure.authorizationError)
  if (!secure.authorized && !ofTimeOrNames.has(problem)) throw new Error(problem)
}

/** Node.js compares the names only if it finds no other error, and some of its releases match no IPv6 address. */
function refuseOtherNames(names: Sans, address: string): void {
  if (namesHost(names, address)) return
  const listed = [...names.dnsNames, ...names.ipAddresses].join(', ')
  throw new Error(`its certificate is valid for ${listed || 'no name'}, not for ${address}`)
}

const ofTimeOrNames = new Set(['CERT_NOT_YET_VALID', 'CERT_HAS_EXPIRED', 'ERR_TLS_CERT_ALTNAME_INVALID'])

function wordsOf(error: unknown): string {
  if (error instanceof DeployError) return error.message
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'TimeoutError' || name === 'AbortError') return lateText
  return code === undefined || message.includes(code) ? message : `${code}: ${message}`
}
