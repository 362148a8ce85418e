import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'

import { readCertificate, type Certificate } from '#pki/certificate.ts'
import type { Tls } from './grpc.ts'

export interface Handshakes {
  /** Returns the number of successful handshakes, and the error of each failed one with its port. */
  stop(): Promise<{ succeeded: number; failed: string[] }>
}

/**
 * Opens one new connection after the other to each port. The connections of a recorder stay open, so they would not use a replaced
 * certificate.
 */
export function keepShakingHands(ports: readonly { host: string; port: number }[], tls: Tls): Handshakes {
  let stopping = false
  let succeeded = 0
  const failed: string[] = []
  const running = ports.map(async ({ host, port }) => {
    while (!stopping) {
      await shakeHands(host, port, tls).then(
        () => succeeded++,
        (error: Error) => failed.push(`${host}:${port}: ${error.message}`),
      )
      await sleep(5)
    }
  })
  return {
    async stop() {
      stopping = true
      await Promise.all(running)
      return { succeeded, failed }
    },
  }
}

/**
 * Returns the server certificate of a port without verifying it. With `tls` it is verified by that CA, and the client certificate is
 * sent.
 */
export async function shakeHands(host: string, port: number, tls?: Tls): Promise<Certificate> {
  // Each connection is a new TLS session, because a resumed session exchanges no certificates.
  const socket = connect({ host, port, ...(tls ?? { rejectUnauthorized: false }), ALPNProtocols: ['h2'] })
  socket.setTimeout(5000, () => socket.destroy(new Error('no handshake within 5 s')))
  try {
    await once(socket, 'secureConnect')
    return readCertificate(new Uint8Array(socket.getPeerCertificate().raw))
  } finally {
    socket.on('error', () => {})
    socket.destroy()
  }
}
