import { layoutOf } from '#deployed/layout.ts'
import { differing, putFiles, textFile, withInstalled, type DesiredFile } from '#desired/file.ts'
import type { DesiredMember, DesiredState, EtcdStep } from '#desired/state.ts'
import { isUnconverted } from '#observe/foreign/as-found.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, withHost, type ObservedBootstrapMarker, type ReachedHost } from '#observe/state.ts'

/**
 * Writes the marker that prevents a second bootstrap on a host, once every member is healthy. The marker is outside the
 * data directory, so it survives a loss of the data. Usually the start script has already written it.
 */
export const rememberFormed: EtcdStep = {
  name: 'remember',
  // Begin only after all earlier changes, above all the starts, have succeeded on all hosts.
  barrier: true,
  next: (desired, observed) => {
    const { cluster, formation, members } = desired
    const everyMemberServes = cluster.nodes.every((node) => isHealthy(reached(observed, node.name)))
    // `formation` says whether this run bootstraps the cluster, or found it existing already (`formed`).
    if (formation.kind === 'bootstrap' && !everyMemberServes) return []
    return reachedHosts(observed).flatMap(([host, hostState]) => {
      const member = members.get(host)
      const clusterId = clusterIdOf(desired, hostState)
      // Skip a host that has the marker already, or whose member still runs as another tool has set it up.
      if (
        hostState.formed !== undefined ||
        member === undefined ||
        clusterId === undefined ||
        isUnconverted(cluster, hostState)
      )
        return []
      const marker = bootstrapMarkerFiles(desired, member, hostState, clusterId)
      // Without the diff: `initial-cluster-state` always changes to `existing` and needs no review.
      const { diff: _, ...change } = putFiles(observed, host, 'record that the cluster was formed', marker.files)
      return [
        {
          ...change,
          why: 'it prevents a second bootstrap on this host',
          predict: (before) => withHost(before, host, (current) => withBootstrapMarker(current, marker)),
        },
      ]
    })
  },
}

/** What a host keeps of the bootstrap: the content of the marker (`formed`), and the files to write. */
export interface BootstrapMarkerFiles {
  formed: ObservedBootstrapMarker
  files: DesiredFile[]
}

/**
 * Returns the marker of a bootstrapped cluster, and the environment file with `initial-cluster-state=existing`. If the
 * environment file differs in more than that, it is left to the restart of the member, which can roll it back.
 */
export function bootstrapMarkerFiles(
  { cluster, formation }: DesiredState,
  member: DesiredMember,
  hostState: ReachedHost,
  clusterId: string,
): BootstrapMarkerFiles {
  const formedAt = new Date(hostState.clock.hostMs).toISOString()
  const marker = { cluster: cluster.name, clusterId, token: formation.token, formedAt }
  const rights = { mode: 0o640, owner: 'root', group: cluster.service.group }
  const record = textFile(layoutOf(cluster).formed, `${JSON.stringify(marker, undefined, 2)}\n`, rights)
  const isEnvCurrent = differing(hostState, [member.env]).length === 0
  return { formed: marker, files: [record, ...(isEnvCurrent ? [member.envOnceFormed] : [])] }
}

/** Predicts the observed state of a host once these files are written. */
export function withBootstrapMarker(
  current: ReachedHost,
  { formed, files }: BootstrapMarkerFiles,
): Pick<ReachedHost, 'formed' | 'files'> {
  return { formed, files: withInstalled(current, files) }
}

function clusterIdOf({ formation }: DesiredState, hostState: ReachedHost): string | undefined {
  return (formation.kind === 'formed' ? formation.clusterId : undefined) ?? hostState.etcd?.clusterId
}
