import { warningOf } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import type { ObservedState } from '#observe/state.ts'
import { failedLinkProblem } from '#preflight/peer-links.ts'
import type { StatusWarning } from '#session/status-section.ts'
import { isNameProblem } from './links.ts'

/** Warns of peer names that no longer lead to their members. Open connections hide that until the next restart. */
export function peerNameWarnings(cluster: Cluster, observed: ObservedState): StatusWarning[] {
  const problems = failedLinks(cluster, observed)
    .filter(isNameProblem)
    .map((link) => failedLinkProblem(cluster, link, observed))
  return problems.map(({ error }) => ({
    ...warningOf(error),
    message: `${error.message}, so a restarted member may not join again`,
    severity: 'attention',
  }))
}
