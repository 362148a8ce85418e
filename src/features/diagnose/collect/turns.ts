import { setTimeout as sleep } from 'node:timers/promises'

import type { Connection, Host } from '#host/host.ts'

export type InTurn = <T>(work: () => Promise<T>) => Promise<T>

/**
 * Lets work run on one host at a time, so that the others still form a fast quorum. A host that hangs holds up the next
 * one only for `patienceMs`.
 */
export function turns(patienceMs: number): InTurn {
  let free: Promise<unknown> = Promise.resolve()
  return (work) => {
    const result = free.then(work)
    free = Promise.race([result.catch(() => {}), free.then(() => sleep(patienceMs, undefined, { ref: false }))])
    return result
  }
}

/** The same connections, on which each command waits for its turn. */
export function takingTurns(connections: ReadonlyMap<string, Connection>, inTurn: InTurn): Map<string, Connection> {
  const waiting = (host: Host): Host => ({ ...host, run: (...args) => inTurn(() => host.run(...args)) })
  return new Map(
    [...connections].map(([name, each]) => [
      name,
      each.kind === 'connected' ? { ...each, host: waiting(each.host) } : each,
    ]),
  )
}
