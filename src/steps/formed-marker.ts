import { layoutOf } from '#deployed/layout.ts'
import { differing, putFiles, textFile, withInstalled, type DesiredFile } from '#desired/file.ts'
import type { DesiredMember, DesiredState, EtcdStep } from '#desired/state.ts'
import { isUntouched } from '#observe/foreign/as-found.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, withHost, type ObservedFormedMarker, type ReachedHost } from '#observe/state.ts'

/**
 * Once every member is healthy, each host records outside the data directory that its cluster was formed. Usually the
 * start of the members has already done this.
 */
export const rememberFormed: EtcdStep = {
  name: 'remember',
  barrier: true,
  next: (desired, observed) => {
    const { cluster, formation, members } = desired
    const everyMemberServes = cluster.nodes.every((node) => isHealthy(reached(observed, node.name)))
    if (formation.kind === 'bootstrap' && !everyMemberServes) return []
    return reachedHosts(observed).flatMap(([host, on]) => {
      const [member, clusterId] = [members.get(host), clusterIdOf(desired, on)]
      if (on.formed !== undefined || member === undefined || clusterId === undefined || isUntouched(cluster, on))
        return []
      const memory = memoryOf(desired, member, on, clusterId)
      // Without the diff: `initial-cluster-state` always changes to `existing` and needs no review.
      const { diff: _, ...change } = putFiles(observed, host, 'record that the cluster was formed', memory.files)
      return [
        {
          ...change,
          why: 'it prevents a second bootstrap on this host',
          predict: (before) => withHost(before, host, (now) => remembering(now, memory)),
        },
      ]
    })
  },
}

export interface Memory {
  formed: ObservedFormedMarker
  files: DesiredFile[]
}

/**
 * Returns the marker of a formed cluster, and the environment file with `initial-cluster-state=existing`. If the
 * environment file differs in more than that, it is replaced only at the restart of the member, which can roll it back.
 */
export function memoryOf(
  { cluster, formation }: DesiredState,
  member: DesiredMember,
  on: ReachedHost,
  clusterId: string,
): Memory {
  const formedAt = new Date(on.clock.hostMs).toISOString()
  const formed = { cluster: cluster.name, clusterId, token: formation.token, formedAt }
  const rights = { mode: 0o640, owner: 'root', group: cluster.service.group }
  const record = textFile(layoutOf(cluster).formed, `${JSON.stringify(formed, undefined, 2)}\n`, rights)
  const isCurrent = differing(on, [member.env]).length === 0
  return { formed, files: [record, ...(isCurrent ? [member.envOnceFormed] : [])] }
}

export function remembering(now: ReachedHost, { formed, files }: Memory): Pick<ReachedHost, 'formed' | 'files'> {
  return { formed, files: withInstalled(now, files) }
}

function clusterIdOf({ formation }: DesiredState, on: ReachedHost): string | undefined {
  return (formation.kind === 'formed' ? formation.clusterId : undefined) ?? on.etcd?.clusterId
}
