import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import {
  connect,
  createSecureContext,
  type ConnectionOptions,
  type PeerCertificate,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'

import { hasCurve } from '#base/algorithms.ts'
import { readCertificate, type Certificate } from '#pki/certificate.ts'
import type { StoredLeaf } from '#pki/store.ts'

export type Credentials = Pick<StoredLeaf, 'certificate' | 'key'>

/**
 * Only the first curve gets a key before the handshake. By default, Node.js also makes one for a post-quantum
 * algorithm, which takes most of the time of a handshake. Nothing secret is sent here.
 */
const curves = (): string => `${hasCurve('x25519') ? 'X25519:' : ''}P-256:P-384:P-521`

/**
 * All handshakes with the same certificate share a context. Its `ca: []` skips loading the many root certificates of
 * Node.js, as no certificate is verified.
 */
const contexts = new WeakMap<object, SecureContext>()

function contextOf(credentials: Credentials | undefined): SecureContext {
  const owner = credentials ?? noClient
  return contexts.getOrInsertComputed(owner, () =>
    createSecureContext({ ca: [], ecdhCurve: curves(), ...clientCertOptions(credentials) }),
  )
}

const noClient = {}

function clientCertOptions(credentials: Credentials | undefined): { cert?: string; key?: string } {
  return credentials === undefined ? {} : { cert: credentials.certificate.pem, key: credentials.key.reveal() }
}

/**
 * A TLS handshake that shows the served certificate. It accepts every certificate, also an expired or foreign one,
 * because the connection is not trusted afterwards.
 */
export async function shakeHands(
  socket: Duplex,
  credentials: Credentials | undefined,
  signal: AbortSignal,
  options: ConnectionOptions = {},
): Promise<{ secure: TLSSocket; certificate: Certificate }> {
  const trust = options.ca === undefined ? { secureContext: contextOf(credentials) } : clientCertOptions(credentials)
  const secure = connect({ socket, rejectUnauthorized: false, ecdhCurve: curves(), ...trust, ...options })
  // The handler must stay: an abort destroys the socket below, and an unhandled error would end the process.
  secure.on('error', () => {})
  try {
    await once(secure, 'secureConnect', { signal })
  } catch (error) {
    secure.destroy()
    throw error
  }
  const { raw } = secure.getPeerCertificate() as Partial<PeerCertificate>
  if (raw === undefined) throw new Error('no certificate was served')
  return { secure, certificate: readCertificate(raw) }
}
