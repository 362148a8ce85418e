import { DeployError, HostSilent } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from './connected.ts'
import type { Attempting } from './ssh2/client.ts'
import type { Transport } from './transport.ts'
import { unlessAborted } from './unless-aborted.ts'

/**
 * The route to a target. If it leads through jump hosts, they are already logged in. `way` is what the SSH client needs
 * to open the connection. Call `leave` when that connection has ended, to release the jump hosts.
 */
export interface Route<Way> {
  way: Way
  leave: () => void
}

/**
 * Finds the route to a target. All nodes behind a jump host share one connection to it, which is closed when the last
 * of them leaves. `abandoned` aborts when this route is no longer needed, although the run continues.
 */
export type FindRoute<Way> = (
  name: string,
  target: SshTarget,
  options: Attempting,
  abandoned: AbortSignal,
) => Promise<Route<Way>>

/** Returns a `FindRoute` with its own pool of connections to jump hosts. `transport` is the SSH client. */
export function jumpRoutes<C extends Connected, Way>(transport: Transport<C, Way>): FindRoute<Way> {
  const jumpConnections = new Map<string, JumpConnection<C>>()

  const logInToHop = async (
    hop: SshTarget,
    earlierHops: SshTarget[],
    options: Attempting,
    abandoned: AbortSignal,
  ): Promise<C> => {
    const name = `jump host ${hop.host}`
    // Throws if an earlier login of this run was refused, or needed a second factor that nobody can enter now.
    options.past.of(name, hop).throwIfNotRepeatable(options.askPerson !== undefined)
    const route = await findRoute(name, hop, earlierHops, options, abandoned)
    const signal = AbortSignal.any([options.signal, abandoned])
    try {
      const connection = await transport.logIn(name, hop, route.way, { ...options, signal }, [])
      void connection.ended.then(route.leave)
      return connection
    } catch (error) {
      route.leave()
      throw error instanceof HostSilent ? asJumpHostError(error) : error
    }
  }

  const startHopLogin = (hop: SshTarget, earlierHops: SshTarget[], options: Attempting): JumpConnection<C> => {
    const abandon = new AbortController()
    const entry: JumpConnection<C> = {
      connection: logInToHop(hop, earlierHops, options, abandon.signal),
      users: 0,
      abandon,
    }
    entry.connection.then(
      () => (entry.abandon = undefined),
      () => {},
    )
    return entry
  }

  const findRoute = async (
    name: string,
    target: SshTarget,
    hops: SshTarget[],
    options: Attempting,
    abandoned: AbortSignal,
  ): Promise<Route<Way>> => {
    // The last jump host connects to the target. Logging in to it finds its own route through the earlier ones.
    const lastHop = hops.at(-1)
    if (lastHop === undefined) return { way: transport.direct(name, target), leave: () => {} }
    const key = JSON.stringify(hops)
    const entry = jumpConnections.getOrInsertComputed(key, () => startHopLogin(lastHop, hops.slice(0, -1), options))
    entry.users++
    const release = once(() => {
      if (--entry.users > 0) return
      jumpConnections.delete(key)
      entry.abandon?.abort()
      entry.connection.then(
        (connection) => connection.end(),
        () => {},
      )
    })
    try {
      const connection = await unlessAborted(entry.connection, abandoned)
      return { way: transport.through(connection, target), leave: release }
    } catch (error) {
      release()
      throw error
    }
  }
  return (name, target, options, abandoned) => findRoute(name, target, target.jump, options, abandoned)
}

/**
 * `HostSilent` suggests that a node is down. A silent jump host says nothing about the nodes, so make it a plain error.
 */
function asJumpHostError({ code, message, host, tried, answered, next, exitCode }: HostSilent): DeployError {
  return new DeployError({ code, message, host, tried, answered, next, exitCode })
}

/** A connection to a jump host. */
interface JumpConnection<C> {
  connection: Promise<C>
  /** The number of routes that use the connection or wait for it. */
  users: number
  /** Cancels the login when no node waits for it any more. Not set once the jump host is logged in. */
  abandon: AbortController | undefined
}

function once(act: () => void): () => void {
  let done = false
  return () => {
    if (!done) act()
    done = true
  }
}
