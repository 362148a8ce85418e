import type { NodeName } from '#inventory/model.ts'
import type { ClientConnection, ClientReading, LoggedRejection } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { callerOf, rejectedClients, type RejectedClient } from '#observe/clients/rejected-clients.ts'
import { readClientsUntil } from './after.ts'
import type { Watching } from './before.ts'

/**
 * Finds the etcd clients whose TLS handshakes the restarted members reject, and did not reject before. A reading, such
 * as `before`, has the open connections and the logged rejections at one moment. Waits for the clients of the last of
 * these members, because a client that backs off has not tried the new process yet.
 */
export async function rejectedAfterRestart(
  session: Watching,
  before: ClientReading,
  restarted: readonly NodeName[],
): Promise<{ rejected: RejectedClient[]; reading: ClientReading }> {
  const clientsOf = (members: readonly NodeName[]): string[] =>
    before.connections.filter(({ member }) => members.includes(member)).map(({ address }) => address)
  // Do not wait for a client of an earlier restart again: an idle client never reconnects, and would delay every
  // restart.
  const awaitedBefore = new Set(clientsOf(restarted.slice(0, -1)))
  const awaited = clientsOf(restarted.slice(-1)).filter((address) => !awaitedBefore.has(address))
  const oldConnectionIds = idsIn(before)
  let reading = await readClients(session)
  // Ignore the connections of this first reading, as they may be handshakes that are about to fail.
  let rejected = newlyRejected(before, { ...reading, connections: [] }, restarted)
  if (awaited.length + rejected.length > 0)
    await readClientsUntil(session, (next) => {
      // A failing handshake briefly shows as a connection too. Count only new connections that appear in two readings.
      const previous = idsIn(reading)
      const connections = next.connections.filter(({ id }) => previous.has(id) && !oldConnectionIds.has(id))
      const reconnected = new Set(connections.map(({ address }) => address))
      reading = next
      rejected = newlyRejected(before, { ...next, connections }, restarted)
      // Keep waiting after a rejection: it may come from a monitor at the same address as a client that is about to
      // reconnect.
      return rejected.length === 0 && awaited.every((address) => reconnected.has(address))
    })
  return { rejected, reading }
}

/**
 * The clients that a restarted member has rejected since `before`, unless their certificate was revoked. Only `isKnown`
 * callers count: those that are evidently real clients, and not just any program that reaches the port.
 */
function newlyRejected(
  before: ClientReading,
  current: ClientReading,
  restarted: readonly NodeName[],
): RejectedClient[] {
  const isAtRestarted = ({ member }: ClientConnection | LoggedRejection): boolean => restarted.includes(member)
  const earlier = new Set(before.rejections.map(callerOf))
  const rejections = current.rejections.filter(
    (each) => isAtRestarted(each) && each.atMs > before.atMs && !earlier.has(callerOf(each)),
  )
  const previousClients = new Set(before.connections.map(({ address }) => address))
  return rejectedClients(
    { ...current, rejections, connections: current.connections.filter(isAtRestarted) },
    previousClients,
  ).filter(({ isKnown, reason }) => isKnown && reason !== 'revoked')
}

function idsIn({ connections }: ClientReading): Set<string> {
  return new Set(connections.map(({ id }) => id))
}
