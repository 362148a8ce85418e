import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings } from '#etcd/settings/settings.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Cluster } from '../model.ts'
import type { Partly } from '../partly.ts'
import { endpoint } from './endpoint.ts'
import { listenersOf } from './listeners.ts'

const key = 'listen-metrics-urls'

/**
 * Finds a metrics port that the member uses for something else, which keeps etcd from starting. A setting that
 * all nodes share is reported only once.
 */
export function metricsPortProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { version, settings = {}, nodes = {}, metricsPort } = inventory
  const checked = checkVersion(version)
  if ('message' in checked) return []
  const keyedProblems = Object.entries(nodes).flatMap(([name, node = {}]): [string, InventoryProblem][] => {
    const { values } = checkSettings({ ...settings, ...node.settings }, checked.version)
    const listeners = listenersOf({ client: endpoint(node, 'client'), peer: endpoint(node, 'peer'), settings: values })
    const used = listeners.find(({ port }) => port === metricsPort)
    if (used !== undefined) {
      const use = used.what === 'metrics' ? `in ${key}` : `the ${used.what} port`
      return [['metricsPort', { path: ['metricsPort'], reason: `${used.port} is ${use} already: use another one` }]]
    }
    const otherListeners = listeners.filter(({ what }) => what !== 'metrics')
    // etcd also serves clients at the loopback address.
    otherListeners.push({ ...endpoint(node, 'client'), what: 'client', listen: '127.0.0.1' })
    const metrics = listeners.filter(({ what }) => what === 'metrics')
    const conflict = otherListeners.find(({ port, listen }) =>
      metrics.some((other) => other.port === port && (other.listen === listen || isAny(other.listen) || isAny(listen))),
    )
    if (conflict === undefined) return []
    const path = Object.hasOwn(node.settings ?? {}, key) ? ['nodes', name, 'settings', key] : ['settings', key]
    const reason = `${conflict.port} is the ${conflict.what} port: use another one for metrics, such as 2381`
    return [[path.join('\n'), { path, reason }]]
  })
  return [...new Map(keyedProblems).values()]
}

/**
 * Picks an unused metrics port, starting at the client port plus 2, like etcd's usual 2381 for 2379. Two clusters on
 * the same hosts therefore get different ports.
 */
export function freeMetricsPort({ nodes }: Cluster): number {
  const used = new Set(nodes.flatMap((node) => listenersOf(node).map(({ port }) => port)))
  const afterClients = Math.max(...nodes.map(({ client }) => client.port)) + 2
  let port = afterClients < 1024 || afterClients > 65_000 ? 2381 : afterClients
  while (used.has(port)) port++
  return port
}

function isAny(address: string): boolean {
  return address === '0.0.0.0' || address === '::'
}
