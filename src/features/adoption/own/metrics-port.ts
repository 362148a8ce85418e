import type { Raw } from '#editing/answers.ts'
import type { Cluster } from '#inventory/model.ts'
import { listenersOf, withMetricsPort } from '#inventory/network/listeners.ts'
import { withoutDefaults } from './agreement.ts'

const flag = 'listen-metrics-urls'

/** Writes `metricsPort` instead of the URLs that it gives, as these would keep the old address when a member moves. */
export function withMetricsPortKey(raw: Raw, { nodes }: Cluster): Raw {
  const metricsPort = nodes.flatMap((node) => listenersOf(node)).find(({ what }) => what === 'metrics')?.port
  if (metricsPort === undefined || metricsPort < 1024) return raw
  const givesSameUrls = nodes.every(
    (node) => withMetricsPort({ metricsPort }, { ...node, settings: {} }).settings[flag] === node.settings[flag],
  )
  if (!givesSameUrls) return raw
  const entries = Object.entries(raw['nodes'] as Record<string, Raw>).map(([name, node]) => [name, withoutUrls(node)])
  return { ...withoutUrls(raw), nodes: Object.fromEntries(entries), metricsPort }
}

function withoutUrls({ settings, ...rest }: Raw): Raw {
  return { ...rest, ...withoutDefaults({ settings: withoutDefaults({ ...(settings as Raw), [flag]: undefined }) }) }
}
