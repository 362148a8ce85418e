import type { NodeName } from '#inventory/model.ts'
import type { ClientReading, LoggedRejection } from './parse.ts'
import { explainRejection, type RejectionReason } from './rejections.ts'

/** A caller whose TLS handshakes the members reject, according to their logs. */
export interface RejectedClient {
  address: string
  reason: RejectionReason
  members: NodeName[]
  lastMs: number
  /** The caller has retried for longer than a single mistyped command would. */
  persists: boolean
  /**
   * There is evidence that the caller is a real client. Otherwise it may be any program that reaches the port, and is
   * no reason for an alert.
   */
  isKnown: boolean
  serverName: string | undefined
}

/**
 * Finds the callers that the members are rejecting now, the known clients first. The logs show only past attempts, so a
 * caller counts as long as it seems to keep retrying. Attempts at about the same time, as at several members, are one
 * round.
 *
 * To judge a change of the cluster, pass the addresses that were connected before it as `previouslyConnected`. For
 * them, even a single rejection counts.
 */
export function rejectedClients(reading: ClientReading, previouslyConnected: ReadonlySet<string>): RejectedClient[] {
  const connected = new Set(reading.connections.map(({ address }) => address))
  const groups = Map.groupBy(
    reading.rejections.filter((each) => previouslyConnected.has(each.address) || !mayBeInternal(each)),
    ({ address, reason }) => `${address} ${reason}`,
  )
  const clients = [...groups.values()].flatMap((ofCaller): RejectedClient | [] => {
    const attempts = lastSeries(ofCaller.toSorted((a, b) => a.atMs - b.atMs))
    const first = attempts[0]
    const last = attempts.at(-1)
    if (first === undefined || last === undefined) return []
    const { address, reason, serverName, atMs: lastMs } = last
    const wasConnected = previouslyConnected.has(address)
    const isConnected = connected.has(address)
    const rounds = roundsOf(attempts)
    const persists = rounds >= minPersistentRounds && lastMs - first.atMs >= minPersistentMs
    // The caller counts as rejected only until it has been silent for this long.
    const maxSilenceMs = isConnected
      ? minSilenceMs
      : Math.max(wasConnected ? formerClientSilenceMs : 0, persists ? backoffMs(attempts) : briefCallerSilenceMs)
    // A single round is no retrying client. From a member's host (`fromHost`), neither are two: from there, `status`
    // tries a lost member's address twice, and that address may now lead to another member.
    const ignoredRounds = last.fromHost === undefined ? 1 : 2
    if (reading.atMs - lastMs > maxSilenceMs || (rounds <= ignoredRounds && !wasConnected)) return []
    // Ignore what may be a health check or port scan, unless it persists, or a client at its address has lost its
    // connection.
    if (mayBeProbe(last) && !persists && (isConnected || !wasConnected)) return []
    // `delivered` has the machines on which etcd-deploy installs client certificates.
    const isInInventory = reading.delivered?.has(address) === true
    // The inventory's clients have certificates. A caller without one may be a monitor on the same machine, unless the
    // client that was connected from there is no longer connected.
    const isKnown = mayBeProbe(last)
      ? wasConnected && !isConnected
      : isConnected || wasConnected || isInInventory || reasonsOfKnownClients.has(reason)
    const members = [...new Set(attempts.map(({ member }) => member))].toSorted()
    return { address, reason, members, lastMs, persists, isKnown, serverName }
  })
  // Report one rejection for each address. Prefer the latest, as the client's mistake may have changed, but do not let
  // a monitor on the same machine hide the client.
  const ordered = clients.toSorted(
    (a, b) =>
      Number(b.isKnown) - Number(a.isKnown) || Number(mayBeProbe(a)) - Number(mayBeProbe(b)) || b.lastMs - a.lastMs,
  )
  return [...Map.groupBy(ordered, ({ address }) => address).values()].flatMap((sameAddress) => sameAddress.slice(0, 1))
}

/** Whether a health check or a port scan can cause this rejection. */
export function mayBeProbe({ reason }: { reason: RejectionReason }): boolean {
  return explainRejection(reason).mayBeProbe
}

/** Returns a key that is equal for the repeated attempts of one caller at one member. */
export function callerOf({ member, address, reason }: LoggedRejection): string {
  return `${member} ${address} ${reason}`
}

/**
 * These reasons suggest a certificate of our CA. The log does not show the issuer of an expired certificate, but a
 * false alert is better than a missed expired client.
 */
const reasonsOfKnownClients = new Set<RejectionReason>(['revoked', 'expired', 'unfit-certificate'])

/** The shortest silence after which a caller counts as fixed. It is enough if the caller is connected again. */
const minSilenceMs = 5000

/** A caller persists if it tries for this long and in this many rounds. A single etcdctl gives up after 5 s. */
const minPersistentMs = 8000
const minPersistentRounds = 4
/** A previously connected client counts as rejected for at least this long after its last attempt. */
const formerClientSilenceMs = 30_000
/** A caller that has tried only briefly is forgotten after this time. */
const briefCallerSilenceMs = 15_000
/** A shorter gap never ends a series of attempts. */
const minBreakMs = 20_000

/** Retries count as regular if their longest gap is at most this multiple of their shortest. */
const regularGapRatio = 1.6

/** A backoff does not explain a gap of more than this multiple of the longest gap before it. */
const breakGapRatio = 2.5

/** A client that keeps trying makes its next attempt within this multiple of its longest recent gap. */
const nextGapRatio = 2.4

/** Attempts within this time of the first one belong to the same round. */
const roundMs = 700

/** The member's gateway and our own checks connect from its own host, and peers from the other hosts. */
function mayBeInternal({ member, fromHost, isAtClientPort }: LoggedRejection): boolean {
  return fromHost !== undefined && (fromHost === member || !isAtClientPort)
}

/** Leaves out the attempts before a silence that neither a backoff nor a regular retry explains. */
function lastSeries(attempts: readonly LoggedRejection[]): readonly LoggedRejection[] {
  const byMember = [...Map.groupBy(attempts, ({ member }) => member).values()].map(gapsOf)
  const gaps = byMember.flat()
  if (byMember.some(({ length }) => length > 1) && Math.max(...gaps) <= regularGapRatio * Math.min(...gaps))
    return attempts
  let start = 0
  let longest = 0
  for (const [index, gap] of gapsOf(attempts).entries()) {
    const isBreak = gap > Math.max(minBreakMs, breakGapRatio * longest)
    if (isBreak) start = index + 1
    longest = isBreak ? 0 : Math.max(longest, gap)
  }
  return attempts.slice(start)
}

/** The time within which a client that keeps trying makes its next attempt. */
function backoffMs(attempts: readonly LoggedRejection[]): number {
  const lastMs = attempts.at(-1)?.atMs ?? 0
  // Look at the attempts of the last minute, and at least at the last ten.
  const recent = attempts.filter(({ atMs }, index) => lastMs - atMs < 60_000 || index >= attempts.length - 10)
  return Math.max(minSilenceMs, nextGapRatio * Math.max(...gapsOf(recent)))
}

function roundsOf(attempts: readonly LoggedRejection[]): number {
  let rounds = 0
  let begunMs = -Infinity
  for (const { atMs } of attempts) if (atMs - begunMs >= roundMs) [rounds, begunMs] = [rounds + 1, atMs]
  return rounds
}

function gapsOf(attempts: readonly LoggedRejection[]): number[] {
  return attempts.slice(1).map(({ atMs }, index) => atMs - (attempts[index]?.atMs ?? atMs))
}
