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
import { checkDeadHosts } from '../restore/dead-hosts.ts'
import { checkOldMembers } from '../restore/old-cluster.ts'
import { checkSameCa, presentClusterId } from '../restore/older-pki.ts'
import { startOverAdvice } from '../restore/recorded.ts'
import { checkSameMembers, type Situation } from '../restore/situation.ts'

/**
 * Finds the reasons not to restore onto these hosts, whatever the snapshot is. `goneHosts` are those that `--gone`
 * declares dead. The commands are for advice: this one with all dead hosts, and this one with `--replace`.
 */
export async function checkHosts(
  situation: Situation,
  goneHosts: readonly string[],
  { same: sameCommand, replacing: replaceCommand }: { same: string; replacing: string },
): Promise<Problem[]> {
  // `session` has only the hosts of the new cluster, and `fullSession` all of the inventory. `settled` is the record of
  // an interrupted run whose data is final, and `hasEnded` means that no old cluster is left.
  const {
    fullSession,
    session,
    observed,
    store,
    clusterId: replacedClusterId,
    settled: settledRecord,
    hasEnded,
  } = situation
  const { cluster } = session
  const observedOnAllHosts = situation.observation.observed
  const existingClusterId = presentClusterId(fullSession.cluster, observedOnAllHosts, store)
  const isNew = settledRecord === undefined
  const problems = await firstProblems([
    () => (isNew && replacedClusterId === undefined ? checkHostsAreFree(cluster, observed) : []),
    () =>
      isNew && replacedClusterId === undefined
        ? checkNoCluster(cluster, observed, existingClusterId !== undefined, replaceCommand)
        : [],
    () =>
      settledRecord !== undefined && hasEnded
        ? checkSameMembers(fullSession, settledRecord, startOverAdvice('FILE'))
        : [],
    () =>
      replacedClusterId === undefined || cluster.nodes.length === 0
        ? checkReached(fullSession, observedOnAllHosts, situation, goneHosts, sameCommand)
        : [],
    () => (isNew && replacedClusterId !== undefined ? checkOldMembers(cluster, observed, replacedClusterId) : []),
    () => checkDeadHosts(situation, goneHosts),
  ])
  return problems.length === 0 && isNew && replacedClusterId !== undefined
    ? checkSameCa(cluster, observed, store)
    : problems
}

/**
 * Refuses unreachable hosts, unless `--gone` names them and another host is left. It does not assume that they are
 * dead: if no old cluster is replaced, the cause is more often a wrong address.
 */
function checkReached(
  { cluster }: Session,
  observedOnAllHosts: ObservedState,
  { session, missing }: Situation,
  goneHosts: readonly string[],
  command: string,
): Problem[] {
  const hasOthers = session.cluster.nodes.length > 0
  return missing
    .filter(({ name }) => !(hasOthers && goneHosts.includes(name)))
    .flatMap((node) => {
      const advice = hasOthers
        ? `if this host is dead and cannot start again, restore without it: ${command}`
        : 'if all hosts are lost, enter new ones in the inventory'
      return unreachableProblems(node, observedOnAllHosts, {
        forming: true,
        also: mayBeLost(cluster, node.name, observedOnAllHosts) ? [advice] : [],
      })
    })
}

/**
 * Finds hosts with an etcd that etcd-deploy does not manage. Must run before `checkNoCluster`, whose advice to run
 * `down` would not remove that etcd.
 */
function checkHostsAreFree(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => checkHostIsFree(cluster, node, observed))
}

/**
 * Refuses hosts with a member. If `pki/` knows their cluster (`isRecorded`), the command `replacing` can replace it.
 */
export function checkNoCluster(
  cluster: Cluster,
  observed: ObservedState,
  isRecorded: boolean,
  replacing: string,
): Problem[] {
  const occupiedHosts = hostsWithMember(cluster, observed)
  if (!isRecorded && occupiedHosts.length === 0) return []
  return refusal({
    code: 'cluster-exists',
    message: isRecorded
      ? 'a cluster already exists, and only --replace ends it'
      : 'a cluster already exists, but pki/ does not record it',
    tried: 'look for members, their data and a record in pki/',
    answered:
      occupiedHosts.length === 0 ? 'pki/ records that the cluster was created' : `found on ${occupiedHosts.join(', ')}`,
    next: [
      ...(isRecorded
        ? [`to replace it, after all checks and a question: ${replacing}`]
        : ['if you have a copy of pki/, also an old one, put it beside the inventory, and add --replace']),
      `or remove it with ${suggest`down`} (its data is renamed, not deleted), then run the same command again`,
    ],
  })
}

/**
 * For a restore that is meant only for a lost cluster: refuses if the hosts still have members. The inventory in an
 * off-site backup names the real hosts, so a drill or a repeated command would otherwise replace a live cluster with
 * older data.
 */
export function checkIsLost(cluster: Cluster, observed: ObservedState, replacing: string): Problem[] {
  const occupiedHosts = hostsWithMember(cluster, observed)
  if (occupiedHosts.length === 0) return []
  return refusal({
    code: 'cluster-exists',
    message: 'the cluster is not lost, so it was not restored',
    tried: 'look for members and their data',
    answered: `found on ${occupiedHosts.join(', ')}`,
    next: [
      `this directory is now a controller of it; to see what it needs: ${suggest`status`}`,
      `to replace its data with the backup all the same: ${replacing}`,
    ],
  })
}

function hostsWithMember(cluster: Cluster, observed: ObservedState): string[] {
  return reachedHosts(observed).flatMap(([host, hostState]) =>
    hostState.formed !== undefined ||
    hostState.process !== undefined ||
    hasMemberData(clusterOn(cluster, host), hostState)
      ? [host]
      : [],
  )
}

/** Refuses to resume a restore with another snapshot, as members with different data cannot form a cluster. */
export function checkSameSnapshot(
  { args, finish }: Pick<OperationRecord, 'args' | 'finish'>,
  { file, sha256 }: Pick<SnapshotStatus, 'file'> & Partial<Pick<SnapshotStatus, 'sha256'>>,
): Problem[] {
  // A backup that stays on its host is known by its name.
  if (sha256 === undefined ? args['from'] === file : args['sha256'] === sha256) return []
  return refusal({
    message: `an unfinished restore uses another snapshot than ${file}, and members may already have its data`,
    tried: 'compare with the operation record',
    next: [`resume it: ${finishCommand({ finish })}`, startOverAdvice(file)],
  })
}
