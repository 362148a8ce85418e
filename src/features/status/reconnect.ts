import { DeployError } from '#base/errors.ts'
import type { Connection } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'

/** Keeps a connection to each host. Lost connections are opened again in the background. */
export interface KeptConnections {
  /** Returns the current connections, without waiting for pending ones. */
  now(): ReadonlyMap<NodeName, Connection>
  /** Reports the result of reading a host. `error` is undefined after a success. */
  report(name: NodeName, error: Error | undefined): void
}

export interface ReconnectContext {
  connections: Map<NodeName, Connection>
  /** Opens a new connection. It must be safe to call often, even if the login always fails. */
  reconnect(name: NodeName): Promise<Connection>
  signal: AbortSignal
}

/** The delays for hosts that were read at least once, and for all others. */
const delaysMs = { readBefore: { first: 1000, longest: 15_000 }, neverRead: { first: 10_000, longest: 300_000 } }

export function keepConnections({ connections, reconnect, signal }: ReconnectContext): KeptConnections {
  const everRead = new Set<NodeName>()
  /** Connected hosts on which all commands fail, for example because of sudo. They are read less and less often. */
  const failing = new Map<NodeName, Connection>()
  const nextPauseMs = new Map<NodeName, number>()

  async function retryLater(name: NodeName, delayMs: number): Promise<void> {
    const { first, longest } = delaysMs[everRead.has(name) ? 'readBefore' : 'neverRead']
    const waitMs = Math.min(longest, Math.max(first, delayMs))
    if (!(await pause(waitMs, signal))) return
    const connection = await reconnect(name).catch((error: unknown): Connection => ({
      kind: 'unreachable',
      error: error as Error,
    }))
    if (!signal.aborted) setConnection(name, connection, 2 * waitMs)
    else if (connection.kind === 'connected') connection.host.close()
  }

  /** Stores the connection. If it has failed, or once it ends, a new attempt follows after at least `delayMs`. */
  function setConnection(name: NodeName, connection: Connection, delayMs: number): void {
    connections.set(name, connection)
    failing.delete(name)
    nextPauseMs.delete(name)
    if (connection.kind === 'unreachable') return void retryLater(name, delayMs)
    void connection.host.ended?.then(() => {
      // A newer connection may have replaced this one.
      if (connections.get(name) !== connection || signal.aborted) return
      const message = `the connection to ${connection.host.target} has ended`
      const error = new DeployError({ host: name, message, next: 'reconnecting automatically' })
      setConnection(name, { kind: 'unreachable', error }, 0)
    })
  }

  /** Reports a connected host as unreachable for a while. Each pause is twice as long as the previous one. */
  async function pauseReading(name: NodeName, error: Error): Promise<void> {
    const { first, longest } = delaysMs.neverRead
    const waitMs = Math.min(longest, nextPauseMs.get(name) ?? first)
    const paused: Connection = { kind: 'unreachable', error }
    failing.set(name, paused)
    nextPauseMs.set(name, 2 * waitMs)
    if ((await pause(waitMs, signal)) && failing.get(name) === paused) failing.delete(name)
  }

  for (const [name, connection] of connections) setConnection(name, connection, 0)
  return {
    now: () => new Map([...connections].map(([name, connection]) => [name, failing.get(name) ?? connection])),
    report(name, error) {
      if (error === undefined) everRead.add(name)
      else if (!everRead.has(name) && !failing.has(name) && connections.get(name)?.kind === 'connected')
        void pauseReading(name, error)
    },
  }
}

/** Returns false if the signal was aborted. */
function pause(ms: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const abort = (): void => end(false)
    const timer = setTimeout(() => end(true), ms)
    function end(isOver: boolean): void {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      resolve(isOver)
    }
    signal.addEventListener('abort', abort)
    if (signal.aborted) abort()
  })
}
