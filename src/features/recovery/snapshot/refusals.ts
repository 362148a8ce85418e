import { suggest } from '#base/suggest.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { SnapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkHostIsFree } from '#preflight/foreign-host.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import type { Session } from '#session/session.ts'
import type { Planning } from '../plan.ts'
import { checkGone } from '../restore/gone.ts'
import { checkOldMembers } from '../restore/old-cluster.ts'
import { checkSameCa } from '../restore/older-pki.ts'
import { startOver } from '../restore/recorded.ts'
import { checkSameMembers, type Situation } from '../restore/situation.ts'

/** Reasons not to use these hosts, whatever the snapshot is. `same` and `replacing` are commands to suggest. */
export async function checkHosts(
  situation: Planning,
  named: readonly string[],
  { same, replacing }: { same: string; replacing: string },
): Promise<Problem[]> {
  const { whole, session, observed, store, clusterId, present, settled, hasEnded } = situation
  const { cluster } = session
  const all = situation.found.observed
  const isNew = settled === undefined
  const problems = await firstProblems([
    () => (isNew && clusterId === undefined ? checkHostsAreFree(cluster, observed) : []),
    () => (isNew && clusterId === undefined ? checkNoCluster(cluster, observed, present !== undefined, replacing) : []),
    () => (settled !== undefined && hasEnded ? checkSameMembers(whole, settled, startOver('FILE')) : []),
    () =>
      clusterId === undefined || cluster.nodes.length === 0 ? checkReached(whole, all, situation, named, same) : [],
    () => (isNew && clusterId !== undefined ? checkOldMembers(cluster, observed, clusterId) : []),
    () => checkGone(situation, named),
  ])
  return problems.length === 0 && isNew && clusterId !== undefined ? checkSameCa(cluster, observed, store) : problems
}

/**
 * Leaves out an unreachable host only if `--gone` names it. Without an old cluster, the cause is more often a wrong
 * address than a dead member.
 */
function checkReached(
  { cluster }: Session,
  all: ObservedState,
  { session, missing }: Situation,
  named: readonly string[],
  command: string,
): Problem[] {
  const hasOthers = session.cluster.nodes.length > 0
  return missing
    .filter(({ name }) => !(hasOthers && named.includes(name)))
    .flatMap((node) => {
      const way = hasOthers
        ? `if this host is dead or switched off, restore without it: ${command}`
        : 'if all hosts are lost, enter new ones in the inventory'
      return unreachableProblems(node, all, { forming: true, also: mayBeLost(cluster, node.name, all) ? [way] : [] })
    })
}

/** Finds hosts with an etcd not managed by etcd-deploy. The next check suggests `down`, which would not remove it. */
function checkHostsAreFree(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => checkHostIsFree(cluster, node, observed))
}

/** Refuses hosts with a member. If `pki/` knows their cluster (`formed`), the command `replacing` can replace it. */
export function checkNoCluster(
  cluster: Cluster,
  observed: ObservedState,
  formed: boolean,
  replacing: string,
): Problem[] {
  const held = hostsWithMember(cluster, observed)
  if (!formed && held.length === 0) return []
  return refusal({
    code: 'cluster-exists',
    message: formed
      ? 'a cluster already exists, and only --replace ends it'
      : 'a cluster already exists, but pki/ does not record it',
    tried: 'look for members, their data and a record in pki/',
    answered: held.length === 0 ? 'pki/ records that the cluster was created' : `found on ${held.join(', ')}`,
    next: [
      ...(formed
        ? [`to replace it, after all checks and a question: ${replacing}`]
        : ['if you have a copy of pki/, also an old one, put it beside the inventory, and add --replace']),
      `or remove it with ${suggest`down`} (its data is renamed, not deleted), then run the same command again`,
    ],
  })
}

/**
 * Refuses if the hosts still have members. Off-site copies name the real hosts, so a drill or a repeated command would
 * otherwise replace a live cluster with older data.
 */
export function checkIsLost(cluster: Cluster, observed: ObservedState, replacing: string): Problem[] {
  const held = hostsWithMember(cluster, observed)
  if (held.length === 0) return []
  return refusal({
    code: 'cluster-exists',
    message: 'the cluster is not lost, so it was not restored',
    tried: 'look for members and their data',
    answered: `found on ${held.join(', ')}`,
    next: [
      `this directory is now a controller of it; to see what it needs: ${suggest`status`}`,
      `to replace its data with the backup all the same: ${replacing}`,
    ],
  })
}

function hostsWithMember(cluster: Cluster, observed: ObservedState): string[] {
  return reachedHosts(observed).flatMap(([host, on]) =>
    on.formed !== undefined || on.process !== undefined || hasMemberData(clusterOn(cluster, host), on) ? [host] : [],
  )
}

/** Members with different data cannot form a cluster. */
export function checkSameSnapshot(
  { args, finish }: Pick<OperationRecord, 'args' | 'finish'>,
  { file, sha256 }: Pick<SnapshotStatus, 'file'> & Partial<Pick<SnapshotStatus, 'sha256'>>,
): Problem[] {
  // A backup that stays on its host is known by its name.
  if (sha256 === undefined ? args['from'] === file : args['sha256'] === sha256) return []
  return refusal({
    message: `an unfinished restore uses another snapshot than ${file}, and members may already have its data`,
    tried: 'compare with the operation record',
    next: [`resume it: ${finishCommand({ finish })}`, startOver(file)],
  })
}
