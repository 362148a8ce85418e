import { suggest } from '#base/suggest.ts'
import { wait } from '#base/wait.ts'
import { maxOwnRefusals, needsPassword } from '#deployed/login/layout.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import { addressesHit } from '#session/clients/disruption.ts'
import { clientsText } from '#session/clients/text.ts'
import type { Session } from '#session/session.ts'

/** Warns and returns true if etcd keeps refusing requests after `auth enable`. */
export async function warnOfRefusedRequests(session: Session): Promise<boolean> {
  // The client connections that this command has recorded before its changes.
  const connections = session.watched.flatMap(({ reading }) => reading.connections)
  if (!(await keepsRefusing(session, connections.length > 0 ? 'also slow clients' : 'busy clients'))) return false
  session.emit(refusedWarning(session.cluster, connections, `to go back: ${suggest`auth disable`}`))
  return true
}

/**
 * Whether etcd keeps refusing requests, according to its metrics. Nothing else shows a client without a login: it keeps
 * its connection, and etcd does not log its address. With `also slow clients`, this watches longer, to notice a client
 * that sends a request only every few seconds.
 */
export async function keepsRefusing(session: Session, scope: 'busy clients' | 'also slow clients'): Promise<boolean> {
  const { cluster, signal } = session
  // An earlier part of the command may have replaced the admin certificate.
  const store = await session.state.openPki()
  if (store === undefined) return false
  const count = async (): Promise<number> => {
    const memberReadings = [...(await observeWires(session, wireCredentials(cluster, store))).values()]
    return memberReadings.reduce(
      (sum, { metrics }) => sum + (metrics.kind === 'read' ? (metrics.metrics.refusedRequests ?? 0) : 0),
      0,
    )
  }
  const growsEvery = (pauseMs: number): Promise<boolean> => {
    const pause = (): Promise<void> => wait(pauseMs, signal)
    // With a password, our own scripts try each call without a login first, so ignore that many refusals.
    return keepsGrowing(count, pause, needsPassword(cluster) ? maxOwnRefusals : 0)
  }
  return (await growsEvery(busyPauseMs)) || (scope === 'also slow clients' && growsEvery(slowPauseMs))
}

const busyPauseMs = 1500
/** Longer than a cycle of Patroni, which takes 10 s by default. */
const slowPauseMs = 11_000

/** True if the count grows after every pause, and by more than `ignored` in all. */
export async function keepsGrowing(
  count: () => Promise<number>,
  pause: () => Promise<void>,
  ignored: number,
): Promise<boolean> {
  const first = await count()
  let last = first
  // A client with a password logs in after its first refused request, so one round is not enough.
  for (let round = 0; round < 3 || last - first <= ignored; round++) {
    await pause()
    const latestCount = await count()
    if (latestCount <= last) return false
    last = latestCount
  }
  return true
}

export function refusedWarning(cluster: Cluster, connections: readonly ClientConnection[], fix: string): RunEvent {
  const known =
    connections.length === 0 ? '' : `; connected: ${clientsText(cluster, addressesHit(connections), connections)}`
  return {
    type: 'warning',
    code: 'client-rejected',
    message: `etcd keeps refusing requests, so a client lacks its login or a permission${known}`,
    next: [`to see who may do what: ${suggest`auth list`}`, fix],
  }
}
