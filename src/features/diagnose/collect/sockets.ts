import type { TcpSocket } from '#observe/sockets.ts'
import { highest, sum } from '../numbers.ts'
import type { Traffic } from '../recording.ts'

/** Sums by address what the connections have carried between two readings. */
export function trafficBetween(before: readonly TcpSocket[], after: readonly TcpSocket[]): Traffic[] {
  const earlier = new Map(before.map((socket) => [socket.id, socket]))
  return [...Map.groupBy(after, ({ remote }) => remote.address)].map(([address, sockets]) => {
    const growth = (pattern: RegExp): number =>
      sum(sockets, (socket) => Math.max(0, figure(socket, pattern) - figure(earlier.get(socket.id), pattern)))
    // An idle connection keeps an old round trip, so the upper quartile stands for the address.
    const roundTrips = sockets.map((socket) => figure(socket, / rtt:([\d.]+)/)).filter((ms) => ms > 0)
    return {
      address,
      connections: sockets.filter(({ isOpen }) => isOpen).length,
      opened: sockets.filter(({ id }) => !earlier.has(id)).length,
      receivedBytes: growth(/ bytes_received:(\d+)/),
      sentBytes: growth(/ bytes_acked:(\d+)/),
      queuedBytes: highest(sockets, ({ queuedBytes }) => queuedBytes),
      segments: growth(/ data_segs_out:(\d+)/) || growth(/ segs_out:(\d+)/),
      resent: Math.max(
        0,
        sum(sockets, (socket) => lost(socket) - lost(earlier.get(socket.id))),
      ),
      resentEver: sum(sockets, lost),
      roundTripMs: roundTrips.toSorted((a, b) => a - b)[Math.floor(roundTrips.length * 0.75)] ?? 0,
    }
  })
}

/**
 * Counts the retransmitted segments, without those that the receiver reports as duplicates: these were late, not lost.
 */
function lost(socket: TcpSocket | undefined): number {
  return Math.max(0, figure(socket, / retrans:\d+\/(\d+)/) - figure(socket, / dsack_dups:(\d+)/))
}

function figure(socket: TcpSocket | undefined, pattern: RegExp): number {
  return Number(pattern.exec(socket?.details ?? '')?.[1]) || 0
}
