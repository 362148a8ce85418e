import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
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
 * Adds the other nodes one at a time, as `member add` does. Each stays a learner until it serves reads of the data and
 * has caught up.
 */
export async function joinOthers(forming: Forming, { voters, waiting }: JoinOrder): Promise<void> {
  const { memberAdd } = await import('../../../../playbooks/member-add.ts')
  const members = [...voters]
  for (const name of waiting) {
    members.push(name)
    await runAmong(forming, members, memberAdd.stages, { joins: name })
    if (members.length === 3)
      forming.session.emit({
        type: 'note',
        message: `the cluster survives a failure again: ${members.join(', ')} vote`,
      })
  }
}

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
  const starts = reachedHosts(before)
    .filter(
      ([name, on]) =>
        on.files.has(layoutOf(cluster).wasReady) && hasWholeMember(clusterOn(cluster, name), on) && !runs(on),
    )
    .filter(([, on]) => on.apart === undefined)
    .map(([name]) => name)
  if (starts.length > 0) await startMembers(session, starts)
  const untilMs = performance.now() + Math.max(...cluster.nodes.map(({ timeouts }) => timeouts.startMs))
  for (let observed = before; ; observed = await observeHosts(session)) {
    const hosts = reachedHosts(observed).map(([, on]) => on)
    if (hosts.some((on) => isHealthy(on) && on.etcd?.members !== undefined)) return observed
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
  const lost = membersToRemove(cluster, restorationOf(running.intent.operation).gone, before)
  if (lost.length === 0) return before
  const { removeLostMember } = await import('../../../../playbooks/recover.ts')
  const { voters } = joinOrder(cluster, before)
  const others = voters.filter((name) => lost.every(({ node }) => node.name !== name))
  for (const { node, member } of lost) {
    if (reached(before, node.name) === undefined)
      await (
        await session.state.openPki()
      )?.records.rememberLeft({ node, memberId: member.id, since: new Date().toISOString() })
    await runAmong(forming, others, removeLostMember.stages, { leaves: { name: node.name, id: member.id } })
  }
  return observeHosts(session)
}

/** `gone`: the nodes that have left the inventory. */
export function membersToRemove(
  cluster: Cluster,
  gone: readonly Node[],
  observed: ObservedState,
): { node: Node; member: MemberEntry }[] {
  return (memberList(observed) ?? []).flatMap((member) => {
    const isAt = (node: Node): boolean => member.peerUrls.includes(peerUrl(cluster, node))
    const node = cluster.nodes.find(isAt)
    if (node === undefined) return gone.filter(isAt).map((dead) => ({ node: dead, member }))
    return hasLostData(cluster, node.name, observed) ? [{ node, member }] : []
  })
}
