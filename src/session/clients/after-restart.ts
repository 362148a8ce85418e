import type { NodeName } from '#inventory/model.ts'
import type { ClientConnection, ClientReading, LoggedRejection } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { callerOf, rejectedClients, type RejectedClient } from '#observe/clients/rejected-clients.ts'
import { readClientsUntil } from './after.ts'
import type { Watching } from './before.ts'

/**
 * Finds the known clients that the restarted members reject, and did not reject before. Waits for the clients of the
 * last of these members, because a client that backs off has not tried the new process yet.
 */
export async function rejectedAfterRestart(
  session: Watching,
  before: ClientReading,
  restarted: readonly NodeName[],
): Promise<{ rejected: RejectedClient[]; reading: ClientReading }> {
  const clientsOf = (members: readonly NodeName[]): string[] =>
    before.connections.filter(({ member }) => members.includes(member)).map(({ address }) => address)
  // An idle client does not reconnect, and must not delay every restart.
  const awaitedBefore = new Set(clientsOf(restarted.slice(0, -1)))
  const awaited = clientsOf(restarted.slice(-1)).filter((address) => !awaitedBefore.has(address))
  const old = idsIn(before)
  let reading = await readClients(session)
  let rejected = newlyRejected(before, { ...reading, connections: [] }, restarted)
  if (awaited.length + rejected.length > 0)
    await readClientsUntil(session, (next) => {
      // A handshake that is about to fail has a connection too, but not in two readings.
      const previous = idsIn(reading)
      const connections = next.connections.filter(({ id }) => previous.has(id) && !old.has(id))
      const back = new Set(connections.map(({ address }) => address))
      reading = next
      rejected = newlyRejected(before, { ...next, connections }, restarted)
      // The rejected caller may be a monitor, beside a client that is about to return.
      return rejected.length === 0 && awaited.every((address) => back.has(address))
    })
  return { rejected, reading }
}

function newlyRejected(before: ClientReading, now: ClientReading, restarted: readonly NodeName[]): RejectedClient[] {
  const isAtRestarted = ({ member }: ClientConnection | LoggedRejection): boolean => restarted.includes(member)
  const earlier = new Set(before.rejections.map(callerOf))
  const rejections = now.rejections.filter(
    (each) => isAtRestarted(each) && each.atMs > before.atMs && !earlier.has(callerOf(each)),
  )
  const former = new Set(before.connections.map(({ address }) => address))
  return rejectedClients({ ...now, rejections, connections: now.connections.filter(isAtRestarted) }, former).filter(
    ({ isKnown, reason }) => isKnown && reason !== 'revoked',
  )
}

function idsIn({ connections }: ClientReading): Set<string> {
  return new Set(connections.map(({ id }) => id))
}
