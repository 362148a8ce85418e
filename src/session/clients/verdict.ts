import type { ClientConnection, ClientReading } from '#observe/clients/parse.ts'
import { callerOf, mayBeProbe, rejectedClients, type RejectedClient } from '#observe/clients/rejected-clients.ts'

/** The readings around a step. */
export interface Readings {
  /** From before each step of the command, in their order. */
  before: readonly ClientReading[]
  /** From after the last step, in their order. */
  after: readonly ClientReading[]
  /** False if the steps have only restarted members. A client that tries an endpoint too early then does no harm. */
  hasCut: boolean
  /** The connections of the clients that must return, by default all. Any other client may just have finished its work. */
  awaited?: readonly ClientConnection[] | undefined
}

export interface Verdict {
  /** `isNew`: the client could connect before the step. */
  rejected: (RejectedClient & { isNew: boolean })[]
  /** The addresses of clients that have neither returned nor been rejected. */
  missing: string[]
  /** No further reading is likely to change the verdict. */
  isSettled: boolean
}

/** Compares the clients before and after a step. */
export function verdictOn({ before, after, hasCut, awaited }: Readings): Verdict {
  const [first, ended, now] = [before[0], after[0], after.at(-1)]
  if (first === undefined || ended === undefined || now === undefined)
    return { rejected: [], missing: [], isSettled: false }
  const all = before.flatMap(({ connections }) => connections)
  const expected = addressesOf(all)
  const back = returned(after, first.atMs)
  const isGone = (address: string): boolean => expected.has(address) && !back.has(address)
  // Beside a program that works, another one on the same address may have been rejected all along, with long pauses.
  const already = rejectedClients({ ...first, connections: [] }, expected)
  const earlier = new Set(
    already.filter((each) => !mayBeProbe(each) || !expected.has(each.address)).map(({ address }) => address),
  )
  const probes = new Set(already.filter(mayBeProbe).map(({ address, reason }) => `${address} ${reason}`))
  // A caller that further members begin to reject is a client, for which an earlier run may have paused.
  const monitors = new Set(
    first.rejections.filter(({ address, reason }) => probes.has(`${address} ${reason}`)).map(callerOf),
  )
  const rejections = now.rejections.filter(
    (each) => !monitors.has(callerOf(each)) && (each.atMs > first.atMs || !expected.has(each.address)),
  )
  const connections = now.connections.filter(({ address }) => back.has(address))
  const suspects = rejectedClients({ ...now, rejections, connections }, expected).filter(
    ({ lastMs, address }) =>
      lastMs > first.atMs && (isGone(address) || (hasCut && (expected.has(address) || !earlier.has(address)))),
  )
  // The command itself may have reloaded a client after its last rejection.
  const isFresh = ({ lastMs }: RejectedClient): boolean => lastMs > ended.atMs
  // Unlike `status`, a step knows that the rejections have begun with it, so a caller without a certificate counts too.
  const isNamedAndAway = (address: string): boolean => now.delivered?.has(address) === true && !back.has(address)
  const rejected = suspects
    .filter((client) => isFresh(client) || isGone(client.address))
    .map((client) => ({
      ...client,
      isKnown: client.isKnown || expected.has(client.address) || isNamedAndAway(client.address),
      isNew: isGone(client.address) || !earlier.has(client.address),
    }))
  const since = Map.groupBy(
    after.flatMap((each) => each.connections),
    ({ address }) => address,
  )
  const isBack = ({ address, program }: ClientConnection): boolean =>
    back.has(address) &&
    (program === undefined || since.get(address)?.some((each) => (each.program ?? program) === program) === true)
  const away = addressesOf((awaited ?? all).filter((each) => !isBack(each)))
  const missing = [...away].filter((each) => !rejected.some(({ address }) => address === each))
  const hasWaited = now.atMs - ended.atMs >= nextAttemptMs
  const isClear = (client: RejectedClient): boolean => isFresh(client) || (hasWaited && !isGone(client.address))
  return { rejected, missing, isSettled: missing.length === 0 && suspects.every(isClear) }
}

/** A client that was rejected during the step and is not fixed tries again within this time. */
const nextAttemptMs = 4000

/** A handshake that is about to fail has a connection too, so only the next reading shows that a client is back. */
function returned(after: readonly ClientReading[], sinceMs: number): Set<string> {
  const [earlier, now] = [after.slice(0, -1).flatMap(({ connections }) => connections), after.at(-1)]
  const open = new Set(now?.connections.map(({ id }) => id))
  const rejected = new Set(now?.rejections.filter(({ atMs }) => atMs > sinceMs).map(({ address }) => address))
  return addressesOf(earlier.filter(({ id, address }) => open.has(id) || !rejected.has(address)))
}

function addressesOf(connections: readonly ClientConnection[]): Set<string> {
  return new Set(connections.map(({ address }) => address))
}
