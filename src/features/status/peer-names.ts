import { warningOf } from '#base/errors.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import type { ObservedState } from '#observe/state.ts'
import { failedLinkProblem } from '#preflight/peer-links.ts'
import type { StatusWarning } from '#session/status-section.ts'

/** Warns of peer names that no longer lead to their members. Open connections hide that until the next restart. */
export async function readPeerNames(context: ObserveContext, before: ObservedState): Promise<StatusWarning[]> {
  const { cluster } = context
  const observed = await withPeerPorts(context, before, 'names')
  const problems = failedLinks(cluster, observed)
    .filter(({ cause }) => cause === 'unresolved' || cause === 'wrong name')
    .map((link) => failedLinkProblem(cluster, link, observed))
  return problems.map(({ error }) => ({
    ...warningOf(error),
    message: `${error.message}, so a restarted member may not join again`,
    severity: 'attention',
  }))
}
