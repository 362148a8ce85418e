import { actionFor, programCalled, type ClientChange } from '#etcd/client-programs.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientConnection, ClientReading } from '#observe/clients/parse.ts'
import type { RejectionReason } from '#observe/clients/rejections.ts'
import { clientsText, namesAt, clientNeedsText } from './text.ts'

/** A disruption: a step after which some clients may be unable to connect. */
export interface Disruption {
  /** What will happen: `the members will close http`. */
  what: string
  /** What to do for the clients. */
  fix: readonly string[]
  /** A less disruptive alternative, which is suggested only before the step. */
  instead?: string
  /** What the clients must load anew, if anything: the CA, their certificate, or the endpoints. */
  change?: ClientChange
  /**
   * Whether the step affects this connection; by default it affects all. A client is at risk if all of its connections
   * are affected.
   */
  affects?(connection: ClientConnection): boolean
  /**
   * Set if the command has paused before this step, so that clients could load new files or endpoints. The value
   * identifies the command: it is the start time in its operation record. Then only clients that have not reconnected
   * since the pause are at risk.
   */
  afterPauseOf?: string
  /** Set if the step is meant to lock out clients, as a revocation is. Rejections for this reason are then expected. */
  intends?: RejectionReason
}

/** Names the clients that the step puts at risk, and what they need. Returns undefined if there are none. */
export function riskOf(
  cluster: Cluster,
  disruption: Disruption,
  reading: ClientReading,
): { message: string; next: string[] } | undefined {
  const { connections } = reading
  const sincePause =
    disruption.afterPauseOf === undefined ? undefined : notReconnected(cluster, reading, disruption.afterPauseOf)
  const addresses = sincePause?.addresses ?? addressesHit(connections, disruption.affects)
  if (addresses.length === 0) return undefined
  const which =
    sincePause === undefined ? 'which can cut off' : 'but these clients have not reconnected since the pause began'
  const affectedConnections = connectionsHit(connections, disruption.affects)
  const names = addresses.flatMap((address) => namesAt(cluster, address, affectedConnections))
  const change = sincePause?.change ?? disruption.change
  return {
    message: `${disruption.what}, ${which}: ${clientsText(cluster, addresses, affectedConnections)}`,
    next: [
      ...disruption.fix,
      ...(change === undefined ? [] : [clientNeedsText(names, change)]),
      ...(disruption.instead === undefined ? [] : [disruption.instead]),
    ],
  }
}

/** Returns the addresses of the clients that would lose all of their connections. */
export function addressesHit(connections: readonly ClientConnection[], affects?: Disruption['affects']): string[] {
  return [...new Set(connectionsHit(connections, affects).map(({ address }) => address))]
}

/**
 * Returns the connections of the clients that would lose all of their connections. A client is an address and a
 * program, but the program is known only for clients on a member's host.
 */
export function connectionsHit(
  connections: readonly ClientConnection[],
  affects: Disruption['affects'] = () => true,
): ClientConnection[] {
  const clients = Map.groupBy(connections, ({ address, program = '' }) => `${address} ${program}`)
  return [...clients.values()].filter((clientConnections) => clientConnections.every(affects)).flat()
}

/**
 * Finds the clients that still have a connection from before a pause, and so may not have loaded their new files or
 * endpoints. Returns undefined if no host has recorded a pause of this operation. `presumed` lists the clients that may
 * be behind an address for which no name is known.
 */
export function notReconnected(
  cluster: Cluster,
  { connections, notes, delivered }: ClientReading,
  operation: string,
  presumed: readonly string[] = [],
): { addresses: string[]; change: ClientChange | undefined } | undefined {
  // At the start of a pause, each host has noted the IDs of the connections that were open.
  const pauses = [...notes.values()].flatMap((each) => each.pauses).filter((each) => each.operation === operation)
  if (pauses.length === 0) return undefined
  const namesOf = ({ address, program = '' }: ClientConnection): readonly string[] => {
    // Trust the process name only if it is a known client program: it may be just the name of an interpreter.
    if (programCalled(program) !== undefined) return [program]
    // `delivered` has, by address, the clients whose certificates etcd-deploy has copied to that machine.
    const names = delivered?.get(address) ?? namesAt(cluster, address, [])
    return names.length > 0 ? names : presumed
  }
  const stale = pauses.flatMap(({ change, connections: ids }) => {
    const openAtPause = new Set(ids)
    // Some programs need no action for this kind of change. A client that is not identified may need one.
    const mustReconnect = (connection: ClientConnection): boolean => {
      const names = namesOf(connection)
      return names.length === 0 || names.some((name) => actionFor(programCalled(name), change) !== 'nothing')
    }
    return connections
      .filter((each) => openAtPause.has(each.id) && mustReconnect(each))
      .map(({ address }) => ({ address, change }))
  })
  return { addresses: [...new Set(stale.map(({ address }) => address))], change: stale[0]?.change }
}
