import { connectAll } from '#host/connect.ts'
import type { Host } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'

/** Logs in to all hosts as etcd-deploy does. */
export async function logIn({ nodes, concurrency, timeouts }: Cluster): Promise<Host[]> {
  const connections = await connectAll(new Map(nodes.map(({ name, ssh }) => [name, ssh])), {
    concurrency,
    timeoutMs: timeouts.connectMs,
    signal: AbortSignal.timeout(600_000),
    revealSecret: () => Promise.reject(new Error('the lab has no secrets')),
  })
  return [...connections.values()].map((connection) => {
    if (connection.kind !== 'connected') throw connection.error
    return connection.host
  })
}
