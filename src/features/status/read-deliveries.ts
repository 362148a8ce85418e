import type { Cluster } from '../../inventory/model.ts'
import type { Connecting } from '../../session/connect.ts'
import type { HostOutputSession } from '../../session/host-output-session.ts'
import type { Session } from '../../session/session.ts'
import type { DeliveryStatus } from './model.ts'

type Read = DeliveryStatus[] | undefined

/** Returns undefined, and loads no code, if no client of the inventory has `deliver`. */
export async function deliveriesOf(
  session: Pick<Session, 'cluster' | 'state' | 'connections'> & Connecting,
): Promise<Read> {
  if (!delivers(session.cluster)) return undefined
  const { deliveriesStatus, machineContext } = await import('../clients/status/read-deliveries.ts')
  return deliveriesStatus(machineContext(session))
}

/** For `--watch`: each reading needs a login to every machine, so it is repeated only once a minute, and in the background. */
export function watchDeliveries({ cluster, state, reconnect }: HostOutputSession, signal: AbortSignal) {
  let last: Promise<Read> | undefined
  let dueMs = 0
  const read = async (connections: Session['connections']): Promise<Read> => {
    const { deliveriesStatus } = await import('../clients/status/read-deliveries.ts')
    const connect = async (machines: { name: string }[]) =>
      new Map(await Promise.all(machines.map(async ({ name }) => [name, await reconnect(name)] as const)))
    return deliveriesStatus({ cluster, state, connections, connect, signal, emit: () => {} })
  }
  return async (connections: Session['connections']): Promise<Read> => {
    if (!delivers(cluster) || performance.now() < dueMs) return last
    dueMs = performance.now() + 60_000
    const next = read(connections)
    void next.then(() => (last = next)).catch(() => {})
    return (last ??= next)
  }
}

function delivers({ deliveries, tls }: Cluster): boolean {
  return deliveries !== undefined && tls.mode !== 'off'
}
