import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refuse } from '#engine/refuse.ts'
import { endMembers } from '#features/cluster/api.ts'
import type { Cluster, NodeName, SshTarget } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached } from '#observe/state.ts'
import { isSamePlace, type EndedMember } from '#pki/state.ts'
import { isOfPresentCluster } from '#preflight/members/ended.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { forgetHost } from '#session/forget-ended.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { Session } from '#session/session.ts'

/** Finds a member that `recover` has left out. If a new host has its name now, only its address identifies it. */
export async function goneNamed({ cluster, state }: LocalCluster, word: string): Promise<EndedMember | undefined> {
  const store = await state.openPki()
  const namesakes = [
    ...cluster.nodes,
    ...(store?.records.formed?.members ?? []),
    ...(store?.records.left ?? []).map(({ node }) => node),
  ].filter(({ name }) => name === word)
  return store?.records.ended
    .filter(({ gone, guessed }) => gone === true && guessed !== true)
    .findLast(
      (member) =>
        member.peer.address === word || (member.name === word && namesakes.every((node) => isSamePlace(node, member))),
    )
}

/** The connection that `removeGone` needs beside those of the inventory. */
export function goneTarget(cluster: Cluster, member: EndedMember): Map<NodeName, readonly SshTarget[]> {
  const isListed = cluster.nodes.some((node) => isSamePlace(node, member))
  return new Map(isListed ? [] : [[hostName(cluster, member), [member.ssh]]])
}

/**
 * Stops a member that `recover` has left out, and renames its data. Neither needs the present cluster, so this also
 * works during an unfinished operation. Returns false if the word means another member.
 */
export async function removeGone(whole: Session, word: string): Promise<boolean> {
  const { cluster, emit } = whole
  const member = await goneNamed(whole, word)
  if (member === undefined) return false
  const { clusterId, peer } = member
  const node = { ...member, name: hostName(cluster, member) }
  const connections = new Map([...whole.connections].filter(([name]) => name === node.name))
  const session = { ...whole, connections, cluster: { ...cluster, nodes: [node] } }
  const observed = await observeHosts(session)
  const on = reached(observed, node.name)
  // The host is in the inventory again, and may have joined the present cluster.
  if (cluster.nodes.some((each) => isSamePlace(each, member)) && on?.formed?.clusterId !== clusterId) return false
  if (on === undefined && word === peer.address) return forgetHost(whole, word)
  const also = [`if the host no longer exists: ${suggest`member remove ${peer.address}`}`]
  refuse(session, unreachableProblems(node, observed, { forming: false, also }))
  const store = await session.state.openPki()
  if (isOfPresentCluster(store, on?.files.get(layoutOf(cluster).env)?.text ?? '')) {
    const facts = {
      host: node.name,
      message: `the old member cannot be stopped, as its SSH address ${member.ssh.host} now leads to a present member`,
      next: ['if the old host still exists, switch it off or reinstall it'],
    }
    if (word !== peer.address) throw refusedError({ ...facts, next: [...facts.next, ...also] })
    emit({ type: 'warning', ...facts })
    return forgetHost(whole, word)
  }
  await endMembers(session, clusterId)
  await store?.records.forgetEnded((each) => isSamePlace(each, member))
  emit({
    type: 'note',
    message: `${node.name} can no longer serve the old cluster; to use the host again, enter it in the inventory and run ${suggest`member add NODE`}`,
  })
  return true
}

function hostName({ nodes }: Cluster, member: EndedMember): NodeName {
  const listed = nodes.find((node) => isSamePlace(node, member))
  return listed?.name ?? (nodes.some(({ name }) => name === member.name) ? member.peer.address : member.name)
}
