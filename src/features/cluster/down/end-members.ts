import type { Problem } from '#engine/problem.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkClusterId } from '#preflight/data/other-cluster.ts'
import type { Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { downProvider } from './provider.ts'

interface Ending {
  moreProblems?: ((observed: ObservedState) => Problem[]) | undefined
  /** A restore ends the members, and still needs their binaries and the secrets of features. */
  isRestoring?: boolean
  keepsUnitOn?: readonly string[]
}

/** Removes the members of the cluster with this ID from the hosts of the session, and renames their data. */
export async function endMembers(
  session: Session,
  clusterId: string,
  { moreProblems = () => [], isRestoring = false, keepsUnitOn = [] }: Ending = {},
): Promise<ObservedState> {
  const { default: playbook } = await import('../../../../playbooks/down.ts')
  const stages = playbook({ purge: false }).stages.map((stage) => ({ ...stage, name: 'the old cluster is removed' }))
  const provider = downProvider(session.cluster, {
    clusterId,
    keepsBinaries: isRestoring,
    keepsSecrets: isRestoring,
    keepsUnitOn,
    ...(isRestoring && { ifLost }),
  })
  const check = (now: ObservedState): Problem[] => [...checkClusterId(now, clusterId), ...moreProblems(now)]
  const { observed } = await applyStages(session, { stages, provider: { ...provider, certainToChange: true }, check })
  // The names differ by the second of each host's rename, which must not lengthen the log.
  const kept = setAsideAt(session.cluster, observed).map(
    ({ hosts, folders }, index) =>
      `${hosts.join(', ')}: ${index === 0 ? 'the old data is kept ' : ''}in ${folders.join(' and ')}`,
  )
  if (kept.length > 0) session.emit({ type: 'note', message: kept.join('; ') })
  return observed
}

function ifLost(name: string): string[] {
  return [`if this host is dead or switched off, run the same command again with ${name} in --gone`]
}
