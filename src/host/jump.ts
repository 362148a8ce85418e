import { DeployError, HostSilent } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from './connected.ts'
import type { Attempting } from './ssh2/client.ts'
import type { Transport } from './transport.ts'
import { unlessAborted } from './unless-aborted.ts'

/** The route to a target. If it leads through jump hosts, they are already logged in. */
export interface Route<Way> {
  way: Way
  leave: () => void
}

/**
 * Finds routes. All nodes behind a jump host share one connection to it, which is closed after the last of them.
 * `abandoned` aborts when this route is no longer needed, although the run continues.
 */
export type FindRoute<Way> = (
  name: string,
  target: SshTarget,
  options: Attempting,
  abandoned: AbortSignal,
) => Promise<Route<Way>>

export function jumpRoutes<C extends Connected, Way>(transport: Transport<C, Way>): FindRoute<Way> {
  const open = new Map<string, Entry<C>>()

  const enter = async (
    hop: SshTarget,
    before: SshTarget[],
    options: Attempting,
    abandoned: AbortSignal,
  ): Promise<C> => {
    const name = `jump host ${hop.host}`
    options.past.of(name, hop).mayBegin(options.askPerson !== undefined)
    const route = await find(name, hop, before, options, abandoned)
    const signal = AbortSignal.any([options.signal, abandoned])
    try {
      const connection = await transport.logIn(name, hop, route.way, { ...options, signal }, [])
      void connection.ended.then(route.leave)
      return connection
    } catch (error) {
      route.leave()
      throw error instanceof HostSilent ? ofJumpHost(error) : error
    }
  }

  const begin = (hop: SshTarget, before: SshTarget[], options: Attempting): Entry<C> => {
    const abandon = new AbortController()
    const entry: Entry<C> = { connection: enter(hop, before, options, abandon.signal), users: 0, abandon }
    entry.connection.then(
      () => (entry.abandon = undefined),
      () => {},
    )
    return entry
  }

  const find = async (
    name: string,
    target: SshTarget,
    jump: SshTarget[],
    options: Attempting,
    abandoned: AbortSignal,
  ): Promise<Route<Way>> => {
    const hop = jump.at(-1)
    if (hop === undefined) return { way: transport.direct(name, target), leave: () => {} }
    const key = JSON.stringify(jump)
    const entry = open.get(key) ?? begin(hop, jump.slice(0, -1), options)
    open.set(key, entry)
    entry.users++
    const leave = once(() => {
      if (--entry.users > 0) return
      open.delete(key)
      entry.abandon?.abort()
      entry.connection.then(
        (connection) => connection.end(),
        () => {},
      )
    })
    try {
      const connection = await unlessAborted(entry.connection, abandoned)
      return { way: transport.through(connection, target), leave }
    } catch (error) {
      leave()
      throw error
    }
  }
  return (name, target, options, abandoned) => find(name, target, target.jump, options, abandoned)
}

/** If a jump host is silent, nothing is known about the hosts behind it. */
function ofJumpHost({ code, message, host, tried, answered, next, exitCode }: HostSilent): DeployError {
  return new DeployError({ code, message, host, tried, answered, next, exitCode })
}

/** A connection to a jump host. */
interface Entry<C> {
  connection: Promise<C>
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
