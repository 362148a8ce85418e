import { addressIn } from './clients/address.ts'

export interface Place {
  address: string
  port: number
}

export interface Socket {
  id: string
  local: Place
  remote: Place
  isOpen: boolean
  queuedBytes: number
  /** Needs `ss -p`. */
  program: string | undefined
  details: string
}

/** Parses `ss -tin`, which prints the details on a second line, and no state if it lists only established connections. */
export function socketsIn(lines: readonly string[]): Socket[] {
  return lines.flatMap((line, index) => {
    const [, state = 'ESTAB', queued, from = '', to = '', program] = columns.exec(line) ?? []
    const [local, remote] = [placeIn(from), placeIn(to)]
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

export function connectionId(from: Place, to: Place): string {
  return `${from.address} ${from.port} ${to.address} ${to.port}`
}

const columns = /^(?:([A-Z]\S*)\s+)?\d+\s+(\d+)\s+(\S+)\s+(\S+)(?:\s+users:\(\("([^"]*))?/

function placeIn(text: string): Place | undefined {
  const address = addressIn(text)
  return address === undefined ? undefined : { address, port: Number(text.split(':').at(-1)) || 0 }
}
