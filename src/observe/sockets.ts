import { addressIn } from './clients/address.ts'

export interface SocketAddress {
  address: string
  port: number
}

/** One TCP connection of a host, as `ss` lists it. */
export interface TcpSocket {
  id: string
  local: SocketAddress
  remote: SocketAddress
  isOpen: boolean
  /** The column Send-Q: the bytes that the other end has not acknowledged. */
  queuedBytes: number
  /** Needs `ss -p`. */
  program: string | undefined
  /** The line of statistics that `ss -i` adds, such as `bytes_received:517`, or ''. */
  details: string
}

/** Parses `ss -tin`, which prints the details on a second line, and no state if it lists only established connections. */
export function parseTcpSockets(lines: readonly string[]): TcpSocket[] {
  return lines.flatMap((line, index) => {
    const [, state = 'ESTAB', queued, from = '', to = '', program] = columns.exec(line) ?? []
    const local = placeIn(from)
    const remote = placeIn(to)
    if (local === undefined || remote === undefined) return []
    const next = lines[index + 1] ?? ''
    const ends = { id: connectionId(local, remote), local, remote }
    return {
      ...ends,
      isOpen: state === 'ESTAB',
      queuedBytes: Number(queued),
      program,
      details: /^\s/.test(next) ? next : '',
    }
  })
}

export function connectionId(from: SocketAddress, to: SocketAddress): string {
  return `${from.address} ${from.port} ${to.address} ${to.port}`
}

const columns = /^(?:([A-Z]\S*)\s+)?\d+\s+(\d+)\s+(\S+)\s+(\S+)(?:\s+users:\(\("([^"]*))?/

function placeIn(text: string): SocketAddress | undefined {
  const address = addressIn(text)
  return address === undefined ? undefined : { address, port: Number(text.split(':').at(-1)) || 0 }
}
