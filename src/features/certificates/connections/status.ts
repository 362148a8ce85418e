import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { StatusSection } from '#session/status-section.ts'
import { hostsWithDueSerials, progressOn } from './progress.ts'
import { memberSocketsProbe } from './sockets.ts'

/** Members that may still serve a revoked certificate, because a command could not restart them. */
export const revokedConnectionsSection: StatusSection<object, NodeName[]> = {
  async read(context, _, before) {
    const { cluster } = context
    const hosts = hostsWithDueSerials(cluster, before)
    if (hosts.length === 0) return []
    const observed = await observeHosts({ ...context, emit: () => {} }, [memberSocketsProbe])
    return hosts.filter((host) => ['open', 'unlisted'].includes(progressOn(cluster, observed, host)))
  },
  evaluate: ({ operation }, hosts = []) => ({
    json: {},
    warnings: hosts.slice(0, 1).map(() => ({
      code: 'revoked-yet-connected',
      host: undefined,
      message: `revoked certificates may still be connected to ${hosts.join(', ')}`,
      next: [
        `${operation === undefined ? 'to end' : `after ${operation.name}, end`} these connections by a restart: ${suggest`up`}`,
      ],
      severity: 'attention',
    })),
  }),
  needsAttention: () => false,
  lines: () => [],
}
