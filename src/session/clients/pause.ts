import type { ClientChange } from '#etcd/client-programs.ts'
import { readClients } from '#observe/clients/read.ts'
import { awaitClients } from './after.ts'
import { warnOfRejected, type Watching } from './before.ts'
import { addressesHit, notReconnected } from './disruption.ts'
import { clientsText, namesAt, needsText } from './text.ts'
import { writeNotes } from './write-notes.ts'

/**
 * A pause of an operation, such as a CA rotation, in which etcd's clients must load a `change`: a new CA, a new
 * certificate or new endpoints.
 */
export interface ClientPause {
  /** Identifies the operation: the `since` of its record. */
  operation: string
  change: ClientChange
}

/**
 * Notes the connections at the start of a pause, so that the next step can name the clients that have not reconnected.
 * Call it before clients get new files. A repeated call changes nothing.
 */
export async function beginPause(session: Watching, { operation, change }: ClientPause): Promise<void> {
  // Wait for the clients first. One that returns late from the last restart would otherwise look as if it had loaded
  // the change.
  const { reading } = await awaitClients(session)
  const isThis = (pause: ClientPause): boolean => pause.operation === operation && pause.change === change
  if ([...reading.notes.values()].some(({ pauses }) => pauses.some(isThis))) return
  await writeNotes(session, reading, (notes, member) => {
    const memberConnections = reading.connections.filter((connection) => connection.member === member)
    const connections = memberConnections.map(({ id }) => id)
    // Keep the earlier pauses of this operation, and drop those of other operations.
    const earlier = notes.pauses.filter((pause) => pause.operation === operation)
    return { ...notes, pauses: [...earlier, { operation, change, connections }] }
  })
}

/**
 * Prints what the clients need in a pause, and which of them have not reconnected yet. `recheckCommand` is the command
 * that prints this report again.
 */
export async function reportPause(
  session: Watching,
  { operation, change }: ClientPause,
  recheckCommand: string,
): Promise<void> {
  const { cluster, emit } = session
  const reading = await readClients(session)
  const { connections, unread } = reading
  // Without a filter, these are the addresses of all connected clients.
  const all = addressesHit(connections)
  const names = all.flatMap((address) => namesAt(cluster, address, connections))
  // A client may still lack the change of an earlier pause.
  const { addresses: lagging = [], change: due = change } = notReconnected(cluster, reading, operation) ?? {}
  const note = (message: string): void => emit({ type: 'note', message })
  note(`a client must also load the change: ${needsText(cluster, due, names)}`)
  if (unread.connections.length > 0) note(`the clients of ${unread.connections.join(', ')} are unknown`)
  if (unread.connections.length === cluster.nodes.length) return
  note(all.length === 0 ? 'no client is connected now' : `connected now: ${clientsText(cluster, all, connections)}`)
  warnOfRejected(session, reading)
  if (lagging.length > 0)
    note(
      `not reconnected since the pause began: ${clientsText(cluster, lagging, connections)}; to check again: ${recheckCommand}`,
    )
}
