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

/** The result of testing TLS between all members. `failed` has the pairs that connected, but whose test failed. */
export interface PeerProof {
  /** The number of successful handshakes. Each pair of members is tested in both directions. */
  proved: number
  failed: { from: string; to: string; answered: string }[]
  /** Pairs without a connection or an answer. For example, sshd may forbid forwarding, or a host may be busy. */
  notSeen: { from: string; to: string; why: string }[]
}

/**
 * Tests that the members accept each other's peer certificates: opens a new connection from each member's host to every
 * other member. The members' existing connections prove nothing, as they keep the certificates with which they were
 * opened.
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
        const fromConnection = connections.get(from.name)
        const toConnection = connections.get(to.name)
        const leaf = store.leaf(memberLeafName(cluster, from.name), 'peer')
        // The member of an unreachable host may be stopped.
        if (fromConnection?.kind !== 'connected' || toConnection?.kind !== 'connected' || leaf === undefined) return
        const pair = { from: from.name, to: to.name }
        const deadline = AbortSignal.any([signal, AbortSignal.timeout(5000)])
        try {
          const socket = await dial(fromConnection.host, to, deadline)
          if ('why' in socket) proof.notSeen.push({ ...pair, ...socket })
          else {
            await shakeHandsAsPeer(socket, to, { leaf, trusted }, deadline)
            proof.proved++
          }
        } catch (error) {
          signal.throwIfAborted()
          // A timeout is no rejection: a member that rejects a certificate says so, or closes the connection.
          if (deadline.aborted) proof.notSeen.push({ ...pair, why: timeoutText })
          else proof.failed.push({ ...pair, answered: errorText(error) })
        }
      }),
    ),
  )
  return proof
}

const handshakesAtOnce = 8
const timeoutText = 'no answer within 5 s'

async function dial(host: Host, { peer }: Node, signal: AbortSignal): Promise<Duplex | { why: string }> {
  try {
    return await host.dial(peer.address, peer.port, signal)
  } catch (error) {
    return { why: errorText(error) }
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

/**
 * Throws if the certificate is not trusted. Ignores its validity period, because the controller's clock may be wrong
 * and members use their own. `refuseOtherNames` checks its names.
 */
function refuseUntrusted(secure: TLSSocket): void {
  // In spite of its type, this is a string.
  const problem = String(secure.authorizationError)
  if (!secure.authorized && !ignoredTlsErrors.has(problem)) throw new Error(problem)
}

/**
 * Throws unless the certificate names this address. Node.js checks that only if it finds no other error, and some of
 * its releases match no IPv6 address.
 */
function refuseOtherNames(names: Sans, address: string): void {
  if (namesHost(names, address)) return
  const listed = [...names.dnsNames, ...names.ipAddresses].join(', ')
  throw new Error(`its certificate is valid for ${listed || 'no name'}, not for ${address}`)
}

const ignoredTlsErrors = new Set(['CERT_NOT_YET_VALID', 'CERT_HAS_EXPIRED', 'ERR_TLS_CERT_ALTNAME_INVALID'])

function errorText(error: unknown): string {
  if (error instanceof DeployError) return error.message
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'TimeoutError' || name === 'AbortError') return timeoutText
  return code === undefined || message.includes(code) ? message : `${code}: ${message}`
}
