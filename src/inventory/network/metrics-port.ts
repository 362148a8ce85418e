import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings } from '#etcd/settings/settings.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { endpoint } from './endpoint.ts'
import { listenersOf } from './listeners.ts'

const key = 'listen-metrics-urls'

/**
 * Finds a metrics URL that uses the member's own client or peer port, which keeps etcd from starting. A setting that
 * all nodes share is reported only once.
 */
export function metricsPortProblems({ version, settings = {}, nodes = {} }: Partly<Inventory>): InventoryProblem[] {
  const checked = checkVersion(version)
  if ('message' in checked) return []
  const found = Object.entries(nodes).flatMap(([name, node = {}]): [string, InventoryProblem][] => {
    const { values } = checkSettings({ ...settings, ...node.settings }, checked.version)
    const listeners = listenersOf({ client: endpoint(node, 'client'), peer: endpoint(node, 'peer'), settings: values })
    const own = listeners.filter(({ what }) => what !== 'metrics')
    // etcd also serves clients at the loopback address.
    own.push({ ...endpoint(node, 'client'), what: 'client', listen: '127.0.0.1' })
    const metrics = listeners.filter(({ what }) => what === 'metrics')
    const taken = own.find(({ port, listen }) =>
      metrics.some((other) => other.port === port && (other.listen === listen || isAny(other.listen) || isAny(listen))),
    )
    if (taken === undefined) return []
    const path = Object.hasOwn(node.settings ?? {}, key) ? ['nodes', name, 'settings', key] : ['settings', key]
    const reason = `${taken.port} is the ${taken.what} port: use another one for metrics, such as 2381`
    return [[path.join('\n'), { path, reason }]]
  })
  return [...new Map(found).values()]
}

function isAny(address: string): boolean {
  return address === '0.0.0.0' || address === '::'
}
