import { setTimeout as sleep } from 'node:timers/promises'

import { suggest } from '#base/suggest.ts'
import { maxOwnRefusals, needsPassword } from '#deployed/login/layout.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import type { PkiStore } from '#pki/store.ts'
import { addressesHit } from '#session/clients/cut.ts'
import { clientsText } from '#session/clients/text.ts'
import type { Session } from '#session/session.ts'

/** Warns and returns true if etcd keeps refusing requests after `auth enable`. */
export async function warnOfRefusedRequests(session: Session, store: PkiStore): Promise<boolean> {
  if (!(await keepsRefusing(session, store))) return false
  const connections = session.watched.flatMap(({ reading }) => reading.connections)
  session.emit(refusedWarning(session.cluster, connections, `to go back: ${suggest`auth disable`}`))
  return true
}

/** A client without a login keeps its connection, and etcd does not log its address, so only the metrics show it. */
export async function keepsRefusing(session: Session, store: PkiStore): Promise<boolean> {
  const { cluster, signal } = session
  const count = async (): Promise<number> => {
    const wires = [...(await observeWires(session, wireCredentials(cluster, store))).values()]
    return wires.reduce(
      (sum, { metrics }) => sum + (metrics.kind === 'read' ? (metrics.metrics.refusedRequests ?? 0) : 0),
      0,
    )
  }
  const pause = (): Promise<void> => sleep(1500, undefined, { signal }).catch(() => signal.throwIfAborted())
  return keepsGrowing(count, pause, needsPassword(cluster) ? maxOwnRefusals : 0)
}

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
    const now = await count()
    if (now <= last) return false
    last = now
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
