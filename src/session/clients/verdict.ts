import type { ClientConnection, ClientReading } from '#observe/clients/parse.ts'
import { callerOf, mayBeProbe, rejectedClients, type RejectedClient } from '#observe/clients/rejected-clients.ts'

/**
 * A reading has the open connections of etcd's clients, and the rejected TLS handshakes in the members' logs, at one
 * moment. These are the readings around the steps of a command.
 */
export interface Readings {
  /** From before each step of the command, in their order. */
  before: readonly ClientReading[]
  /** From after the last step, in their order. */
  after: readonly ClientReading[]
  /**
   * Whether one of the steps can lock clients out. If they have only restarted members, a rejection counts only if the
   * client stays disconnected, as it may just have tried an endpoint too early.
   */
  hasDisruption: boolean
  /** The connections of the clients that must return, by default all. Any other client may just have finished its work. */
  awaited?: readonly ClientConnection[] | undefined
}

/** Which clients the steps have left without a connection. */
export interface ClientsVerdict {
  /** `isNew`: the client could connect before the step. */
  rejected: (RejectedClient & { isNew: boolean })[]
  /** The addresses of clients that have neither returned nor been rejected. */
  missing: string[]
  /** No further reading is likely to change the verdict. */
  isSettled: boolean
}

/**
 * Finds out whether a command has locked out clients of etcd. A client is identified by its address. It is `rejected`
 * if members refuse its handshakes, and `missing` if it was connected before and has not returned. Callers that were
 * already rejected before the command, such as health checks, are not blamed on it.
 */
export function verdictOn({ before, after, hasDisruption: mayLockOut, awaited }: Readings): ClientsVerdict {
  const first = before[0]
  const firstAfter = after[0]
  const latest = after.at(-1)
  if (first === undefined || firstAfter === undefined || latest === undefined)
    return { rejected: [], missing: [], isSettled: false }
  const previousConnections = before.flatMap(({ connections }) => connections)
  const previousClients = addressesOf(previousConnections)
  const reconnected = reconnectedAddresses(after, first.atMs)
  const isDisconnected = (address: string): boolean => previousClients.has(address) && !reconnected.has(address)
  // The rejections before the step. Hide the open connections, which would excuse an address: a working program may
  // share it with one that is rejected and retries only rarely.
  const earlierRejections = rejectedClients({ ...first, connections: [] }, previousClients)
  // The addresses that had a problem before the step. `mayBeProbe` means that a health check or a port scan, here
  // called a monitor, would cause the same rejection. A monitor at the address of a working client does not count.
  const alreadyFailing = new Set(
    earlierRejections
      .filter((each) => !mayBeProbe(each) || !previousClients.has(each.address))
      .map(({ address }) => address),
  )
  // The callers that looked like monitors before the step.
  const monitorCallers = new Set(
    earlierRejections.filter(mayBeProbe).map(({ address, reason }) => `${address} ${reason}`),
  )
  // Ignore a monitor only at the members that rejected it before the step. If more members reject it now, the step has
  // locked it out there, so it is a real client.
  const monitorsPerMember = new Set(
    first.rejections.filter(({ address, reason }) => monitorCallers.has(`${address} ${reason}`)).map(callerOf),
  )
  const rejections = latest.rejections.filter(
    (each) => !monitorsPerMember.has(callerOf(each)) && (each.atMs > first.atMs || !previousClients.has(each.address)),
  )
  const connections = latest.connections.filter(({ address }) => reconnected.has(address))
  // Suspects were rejected after the first reading. A client that has not returned is always one. After a step that can
  // lock clients out, so is any previous client, and any caller that was not rejected before.
  const suspects = rejectedClients({ ...latest, rejections, connections }, previousClients).filter(
    ({ lastMs, address }) =>
      lastMs > first.atMs &&
      (isDisconnected(address) || (mayLockOut && (previousClients.has(address) || !alreadyFailing.has(address)))),
  )
  // Only a rejection after the step is conclusive: the command may have reloaded the client after an earlier one.
  const isRejectedAfterStep = ({ lastMs }: RejectedClient): boolean => lastMs > firstAfter.atMs
  // `isKnown` means that the caller is a real client, not just any program. That holds for a disconnected machine to
  // which etcd-deploy delivers certificates, even if it sent none, as its rejections began with the step.
  const isDeliveredAndAway = (address: string): boolean =>
    latest.delivered?.has(address) === true && !reconnected.has(address)
  const rejected = suspects
    .filter((client) => isRejectedAfterStep(client) || isDisconnected(client.address))
    .map((client) => ({
      ...client,
      isKnown: client.isKnown || previousClients.has(client.address) || isDeliveredAndAway(client.address),
      isNew: isDisconnected(client.address) || !alreadyFailing.has(client.address),
    }))
  const laterConnections = Map.groupBy(
    after.flatMap((each) => each.connections),
    ({ address }) => address,
  )
  // Several programs may share an address, so the same program must be back, as far as the programs are known.
  const isBack = ({ address, program }: ClientConnection): boolean =>
    reconnected.has(address) &&
    (program === undefined ||
      laterConnections.get(address)?.some((each) => (each.program ?? program) === program) === true)
  const away = addressesOf((awaited ?? previousConnections).filter((each) => !isBack(each)))
  const missing = [...away].filter((each) => !rejected.some(({ address }) => address === each))
  const hasWaited = latest.atMs - firstAfter.atMs >= nextAttemptMs
  const isDecided = (client: RejectedClient): boolean =>
    isRejectedAfterStep(client) || (hasWaited && !isDisconnected(client.address))
  return { rejected, missing, isSettled: missing.length === 0 && suspects.every(isDecided) }
}

/** A client that was rejected during the step and is not fixed tries again within this time. */
const nextAttemptMs = 4000

/**
 * Returns the addresses of the clients that are back. A failing handshake briefly shows as a connection too, so a
 * connection counts only if the latest reading still has it, or shows no rejection of its address.
 */
function reconnectedAddresses(after: readonly ClientReading[], sinceMs: number): Set<string> {
  const earlier = after.slice(0, -1).flatMap(({ connections }) => connections)
  const latest = after.at(-1)
  const open = new Set(latest?.connections.map(({ id }) => id))
  const rejected = new Set(latest?.rejections.filter(({ atMs }) => atMs > sinceMs).map(({ address }) => address))
  return addressesOf(earlier.filter(({ id, address }) => open.has(id) || !rejected.has(address)))
}

function addressesOf(connections: readonly ClientConnection[]): Set<string> {
  return new Set(connections.map(({ address }) => address))
}
