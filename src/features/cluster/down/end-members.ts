import type { Problem } from '#engine/problem.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkClusterId } from '#preflight/data/other-cluster.ts'
import type { Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { removeControllerFiles } from './controller-files.ts'
import { downProvider } from './provider.ts'

interface Ending {
  /** Further reasons to refuse, besides a host with another cluster ID. */
  moreProblems?: ((observed: ObservedState) => Problem[]) | undefined
  /** Keeps the binaries and the secrets of features on the hosts, because the restore that follows needs them. */
  isRestoring?: boolean
  /** These hosts keep their systemd unit and certificates, because the restored cluster can use them. */
  keepsUnitOn?: readonly string[]
}

/** Removes the members of the cluster with this ID from the hosts of the session, and renames their data. */
export async function endMembers(
  session: Session,
  clusterId: string,
  { moreProblems = () => [], isRestoring = false, keepsUnitOn = [] }: Ending = {},
): Promise<ObservedState> {
  const { default: playbook } = await import('../../../../playbooks/down.ts')
  const stages = playbook({ purge: false }).stages.map((stage) => ({
    ...stage,
    name: 'the old cluster is removed',
    // Without a restore, the hosts leave for good, so they also lose the shared copy of `pki/` and the timer of
    // `maintain`.
    steps: isRestoring ? stage.steps : [removeControllerFiles, ...stage.steps],
  }))
  const provider = downProvider(session.cluster, {
    clusterId,
    keepsBinaries: isRestoring,
    keepsSecrets: isRestoring,
    keepsUnitOn,
    ...(isRestoring && { ifLost }),
  })
  const check = (current: ObservedState): Problem[] => [...checkClusterId(current, clusterId), ...moreProblems(current)]
  // `certainToChange` takes the locks at once, instead of first reading the hosts to see whether there is work.
  const { observed } = await applyStages(session, { stages, provider: { ...provider, certainToChange: true }, check })
  // Each host's directory is named after the second of its rename. Join them in one note to keep the log short.
  const kept = setAsideAt(session.cluster, observed).map(
    ({ hosts, folders }, index) =>
      `${hosts.join(', ')}: ${index === 0 ? 'the old data is kept ' : ''}in ${folders.join(' and ')}`,
  )
  if (kept.length > 0) session.emit({ type: 'note', message: kept.join('; ') })
  return observed
}

/** The advice during a restore for a host that does not answer. */
function ifLost(name: string): string[] {
  return [`if this host is dead and cannot start again, run the same command again with ${name} in --gone`]
}
