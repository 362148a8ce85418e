import type { NodeName } from '#inventory/model.ts'
import type { ClientReading, LoggedRejection } from './parse.ts'
import { explainRejection, type RejectionReason } from './rejections.ts'

export interface RejectedClient {
  address: string
  reason: RejectionReason
  members: NodeName[]
  lastMs: number
  /** It has tried for longer than one mistyped command does. */
  persists: boolean
  /** Without this evidence that it is a client, it may be any program that reaches the port, and raises no alarm. */
  isKnown: boolean
  serverName: string | undefined
}

/**
 * Finds the callers that the members are rejecting now, the known clients first. `former` has the addresses that were
 * connected before a step: for them, every rejection counts.
 */
export function rejectedClients(reading: ClientReading, former: ReadonlySet<string>): RejectedClient[] {
  const connected = new Set(reading.connections.map(({ address }) => address))
  const groups = Map.groupBy(
    reading.rejections.filter((each) => former.has(each.address) || !mayBeOurs(each)),
    ({ address, reason }) => `${address} ${reason}`,
  )
  const clients = [...groups.values()].flatMap((all): RejectedClient | [] => {
    const attempts = lastSeries(all.toSorted((a, b) => a.atMs - b.atMs))
    const [first, last] = [attempts[0], attempts.at(-1)]
    if (first === undefined || last === undefined) return []
    const { address, reason, serverName, atMs: lastMs } = last
    const [isFormer, isConnected] = [former.has(address), connected.has(address)]
    const rounds = roundsOf(attempts)
    const persists = rounds >= 4 && lastMs - first.atMs >= persistsMs
    const silentMs = isConnected ? recentMs : Math.max(isFormer ? 30_000 : 0, persists ? backoffMs(attempts) : 15_000)
    // From a member's host, `status` tries the address of a lost member twice. That address may lead to a present one.
    const ignoredRounds = last.fromHost === undefined ? 1 : 2
    if (reading.atMs - lastMs > silentMs || (rounds <= ignoredRounds && !isFormer)) return []
    if (mayBeProbe(last) && !persists && (isConnected || !isFormer)) return []
    const isNamed = reading.delivered?.has(address) === true
    // The inventory's clients have certificates. A caller without one may be a monitor on the same machine, unless the
    // client that was connected from there is gone.
    const isKnown = mayBeProbe(last)
      ? isFormer && !isConnected
      : isConnected || isFormer || isNamed || ofOurCertificates.has(reason)
    const members = [...new Set(attempts.map(({ member }) => member))].toSorted()
    return { address, reason, members, lastMs, persists, isKnown, serverName }
  })
  // A client may have changed its mistake, but a monitor on its machine must not hide it.
  const ordered = clients.toSorted(
    (a, b) =>
      Number(b.isKnown) - Number(a.isKnown) || Number(mayBeProbe(a)) - Number(mayBeProbe(b)) || b.lastMs - a.lastMs,
  )
  return [...Map.groupBy(ordered, ({ address }) => address).values()].flatMap((own) => own.slice(0, 1))
}

export function mayBeProbe({ reason }: { reason: RejectionReason }): boolean {
  return explainRejection(reason).mayBeProbe
}

/** Is equal for the repeated attempts of one caller at one member. */
export function callerOf({ member, address, reason }: LoggedRejection): string {
  return `${member} ${address} ${reason}`
}

/** The log names no issuer of an expired certificate. To miss an expired client is the worse mistake. */
const ofOurCertificates = new Set<RejectionReason>(['revoked', 'expired', 'unfit-certificate'])

/** A client that has a connection again counts as fixed after this time. */
const recentMs = 5000

/** etcdctl gives up after 5 s. */
const persistsMs = 8000

/** The member's gateway and our own checks connect from its own host, and peers from the other hosts. */
function mayBeOurs({ member, fromHost, isAtClientPort }: LoggedRejection): boolean {
  return fromHost !== undefined && (fromHost === member || !isAtClientPort)
}

/** Leaves out the attempts before a silence that neither a backoff nor a regular retry explains. */
function lastSeries(attempts: readonly LoggedRejection[]): readonly LoggedRejection[] {
  const byMember = [...Map.groupBy(attempts, ({ member }) => member).values()].map(gapsOf)
  const gaps = byMember.flat()
  if (byMember.some(({ length }) => length > 1) && Math.max(...gaps) <= 1.6 * Math.min(...gaps)) return attempts
  let [start, longest] = [0, 0]
  for (const [index, gap] of gapsOf(attempts).entries()) {
    const isBreak = gap > Math.max(20_000, 2.5 * longest)
    if (isBreak) start = index + 1
    longest = isBreak ? 0 : Math.max(longest, gap)
  }
  return attempts.slice(start)
}

/** The time within which a client that keeps trying makes its next attempt. */
function backoffMs(attempts: readonly LoggedRejection[]): number {
  const lastMs = attempts.at(-1)?.atMs ?? 0
  const recent = attempts.filter(({ atMs }, index) => lastMs - atMs < 60_000 || index >= attempts.length - 10)
  return Math.max(recentMs, 2.4 * Math.max(...gapsOf(recent)))
}

/** Attempts at several members at once count as one round. */
function roundsOf(attempts: readonly LoggedRejection[]): number {
  let [rounds, begunMs] = [0, -Infinity]
  for (const { atMs } of attempts) if (atMs - begunMs >= 700) [rounds, begunMs] = [rounds + 1, atMs]
  return rounds
}

function gapsOf(attempts: readonly LoggedRejection[]): number[] {
  return attempts.slice(1).map(({ atMs }, index) => atMs - (attempts[index]?.atMs ?? atMs))
}
