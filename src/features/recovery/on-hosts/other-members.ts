import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hasLostData } from '#observe/member-state.ts'
import { isHealthy, memberList, memberOfNode } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { isHalfJoined } from '#preflight/members/partial-join.ts'
import { runs } from '#steps/stop.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf } from '../restore/recorded.ts'
import { startMembers } from '../restore/stop-members.ts'
import { among, runAmong, type Forming } from './forming.ts'

/**
 * A restore of large data starts one member, and lets the others copy the data from it; `forming` is its context. This
 * adds those other nodes one at a time, as `member add` does. Each stays a learner until it serves reads of the data
 * and has caught up.
 */
export async function joinOthers(forming: Forming, { voters, waiting }: JoinOrder): Promise<void> {
  const { memberAdd } = await import('../../../../playbooks/member-add.ts')
  const members = [...voters]
  for (const name of waiting) {
    members.push(name)
    await runAmong(forming, members, memberAdd.stages, { joins: name })
    // Three voters are the fewest that survive a failure.
    if (members.length === 3)
      forming.session.emit({
        type: 'note',
        message: `the cluster survives a failure again: ${members.join(', ')} vote`,
      })
  }
}

/** The nodes that vote already, and those that must still join, in their order. */
export interface JoinOrder {
  voters: NodeName[]
  waiting: NodeName[]
}

/** etcd accepts one learner at a time, so the learner of an interrupted run must join first. */
export function joinOrder(cluster: Cluster, observed: ObservedState): JoinOrder {
  const { voter, learner, absent } = Object.groupBy(
    cluster.nodes.map(({ name }) => name),
    (name) => {
      const entry = memberOfNode(cluster, name, observed)
      return entry === undefined ? 'absent' : isHalfJoined(entry) ? 'learner' : 'voter'
    },
  )
  return { voters: voter ?? [], waiting: [...(learner ?? []), ...(absent ?? [])] }
}

/** After an interruption, starts the members that have stopped, and waits until one serves. */
export async function awaitMembers(forming: Forming, before: ObservedState): Promise<ObservedState> {
  const session = among(forming, namesOf(forming.session.cluster.nodes))
  const { cluster, signal } = session
  // Start only members that have been ready before, which the file `wasReady` shows.
  const toStart = reachedHosts(before)
    .filter(
      ([name, hostState]) =>
        hostState.files.has(layoutOf(cluster).wasReady) &&
        hasCompleteData(clusterOn(cluster, name), hostState) &&
        !runs(hostState),
    )
    // `apart`: this member belongs to a separate cluster.
    .filter(([, hostState]) => hostState.apart === undefined)
    .map(([name]) => name)
  if (toStart.length > 0) await startMembers(session, toStart)
  const untilMs = performance.now() + Math.max(...cluster.nodes.map(({ timeouts }) => timeouts.startMs))
  for (let observed = before; ; observed = await observeHosts(session)) {
    const hosts = reachedHosts(observed).map(([, hostState]) => hostState)
    if (hosts.some((hostState) => isHealthy(hostState) && hostState.etcd?.members !== undefined)) return observed
    // Give up early if a new reading shows a member that crashes again and again.
    if (performance.now() > untilMs || (observed !== before && hosts.some(({ unit }) => unit.sub === 'auto-restart')))
      throw new DeployError({
        message: 'the new cluster has served, but no member serves now',
        tried: 'start the members, and read a key through each',
        next: [`find the cause: ${suggest`status`}`, 'fix it, then run the same command again'],
      })
    await sleep(1000, undefined, { signal })
  }
}

/** Removes members whose hosts have died or lost their data since they joined. Those in the inventory join again. */
export async function removeLost(forming: Forming, before: ObservedState): Promise<ObservedState> {
  const { session, running } = forming
  const { cluster } = session
  const lost = membersToRemove(cluster, restorationOf(running.locatedRecord.operation).gone, before)
  if (lost.length === 0) return before
  const { removeLostMember } = await import('../../../../playbooks/recover.ts')
  const { voters } = joinOrder(cluster, before)
  const remainingVoters = voters.filter((name) => lost.every(({ node }) => node.name !== name))
  for (const { node, member } of lost) {
    // An unreachable host cannot be cleaned up now, so `pki/` records that it still has a removed member's files.
    if (reached(before, node.name) === undefined)
      await (
        await session.state.openPki()
      )?.records.rememberLeft({ node, memberId: member.id, since: new Date().toISOString() })
    await runAmong(forming, remainingVoters, removeLostMember.stages, { leaves: { name: node.name, id: member.id } })
  }
  return observeHosts(session)
}

/** Returns the members that have lost their data, and those of `deadNodes`, which have left the inventory. */
export function membersToRemove(
  cluster: Cluster,
  deadNodes: readonly Node[],
  observed: ObservedState,
): { node: Node; member: MemberEntry }[] {
  return (memberList(observed) ?? []).flatMap((member) => {
    const isAt = (node: Node): boolean => member.peerUrls.includes(peerUrl(cluster, node))
    const node = cluster.nodes.find(isAt)
    if (node === undefined) return deadNodes.filter(isAt).map((dead) => ({ node: dead, member }))
    return hasLostData(cluster, node.name, observed) ? [{ node, member }] : []
  })
}
