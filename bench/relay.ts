import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Uplink } from './uplink.ts'

export interface Relay {
  /** The port on loopback. */
  port: number
  /** The number of bytes sent to the host and received from it. */
  passed: { sent: number; received: number }
  close(): void
}

/** Simulates a longer distance to a host. It delays each byte by half a round trip, and limits the rate of an uplink and a downlink. */
export async function startRelay(
  to: { address: string; port: number },
  { rttMs, uplink, downlink }: { rttMs: number; uplink?: Uplink; downlink?: Uplink },
): Promise<Relay> {
  const passed = { sent: 0, received: 0 }
  const sockets = new Set<Socket>()
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true }, (client) => {
    const host = connect({ host: to.address, port: to.port, allowHalfOpen: true, noDelay: true })
    for (const socket of [client, host]) {
      sockets.add(socket)
      socket.on('close', () => sockets.delete(socket))
    }
    // Opening a connection costs one round trip.
    const openMs = performance.now() + rttMs
    pass(client, host, (bytes) => {
      passed.sent += bytes
      const nowMs = Math.max(openMs, performance.now())
      return (uplink?.(bytes, nowMs) ?? nowMs) + rttMs / 2
    })
    pass(host, client, (bytes) => {
      passed.received += bytes
      const nowMs = Math.max(openMs, performance.now())
      return (downlink?.(bytes, nowMs) ?? nowMs) + rttMs / 2
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    passed,
    close() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/** SSH's own flow control limits the amount of delayed data. */
function pass(from: Socket, to: Socket, dueMs: (bytes: number) => number): void {
  let before = Promise.resolve()
  const inTurn = (bytes: number, then: () => void): void => {
    const due = dueMs(bytes)
    before = before.then(async () => {
      const leftMs = due - performance.now()
      if (leftMs > 0) await sleep(leftMs)
      then()
    })
  }
  from.on('data', (chunk) => inTurn(chunk.length, () => void to.write(chunk)))
  from.on('end', () => inTurn(0, () => to.end()))
  from.on('error', () => to.destroy())
  from.on('close', () => inTurn(0, () => to.destroy()))
  from.resume()
}
