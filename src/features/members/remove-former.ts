import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refuse } from '#engine/refuse.ts'
import { endMembers } from '#features/cluster/api.ts'
import type { Cluster, Node, NodeName, SshTarget } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached } from '#observe/state.ts'
import { hasSamePeerAddress, type FormerMember } from '#pki/state.ts'
import { isOfPresentCluster } from '#preflight/members/former-members.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import { forgetHost } from '#session/forget-former-members.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { Session } from '#session/session.ts'

/**
 * Finds the member of a removed cluster that the user names: one that `down` or a restore could not clean up. If a new
 * host has its name now, only its address identifies it.
 */
export async function findFormerMember(
  { cluster, state }: LocalCluster,
  nameOrAddress: string,
): Promise<FormerMember | undefined> {
  const store = await state.openPki()
  const namesakes = [
    ...cluster.nodes,
    ...(store?.records.formed?.members ?? []),
    ...(store?.records.left ?? []).map(({ node }) => node),
  ].filter(({ name }) => name === nameOrAddress)
  // `ended` has the members of removed clusters. A `guessed` one has no known SSH login.
  return store?.records.ended
    .filter(({ guessed }) => guessed !== true)
    .findLast(
      (member) =>
        member.peer.address === nameOrAddress ||
        (member.name === nameOrAddress && namesakes.every((node) => hasSamePeerAddress(node, member))),
    )
}

/** Warns if the name of a present member is also that of a former one, whose host the user may want to clean up. */
export async function warnOfFormerNamesake({ state, emit }: Session, node: Node): Promise<void> {
  for (const former of (await state.openPki())?.records.ended ?? [])
    if (former.name === node.name && !hasSamePeerAddress(former, node))
      emit({
        type: 'warning',
        host: node.name,
        message: `this removes the present member at ${node.peer.address}, not the former one at ${former.peer.address}`,
        next: [`to clean up the former host instead: ${suggest`member remove ${former.peer.address}`}`],
      })
}

/** The connection that `removeFormerMember` needs beside those of the inventory. */
export function formerMemberTarget(cluster: Cluster, member: FormerMember): Map<NodeName, readonly SshTarget[]> {
  const isListed = cluster.nodes.some((node) => hasSamePeerAddress(node, member))
  return new Map(isListed ? [] : [[hostName(cluster, member), [member.ssh]]])
}

/**
 * Cleans up the host of a member that `down` or a restore has left out. This does not involve the current cluster, so
 * it also works during an unfinished operation. Returns false if the user names no such member.
 */
export async function removeFormerMember(fullSession: Session, nameOrAddress: string): Promise<boolean> {
  const { cluster, emit } = fullSession
  const member = await findFormerMember(fullSession, nameOrAddress)
  if (member === undefined) return false
  const { clusterId, peer } = member
  const node = { ...member, name: hostName(cluster, member) }
  const connections = new Map([...fullSession.connections].filter(([name]) => name === node.name))
  const session = { ...fullSession, connections, cluster: { ...cluster, nodes: [node] } }
  const observed = await observeHosts(session)
  const hostState = reached(observed, node.name)
  // If the host is in the inventory again, and lacks the old cluster's marker (`formed`), it may have joined the
  // present cluster.
  if (cluster.nodes.some((each) => hasSamePeerAddress(each, member)) && hostState?.formed?.clusterId !== clusterId)
    return false
  if (hostState === undefined && nameOrAddress === peer.address) return forgetHost(fullSession, nameOrAddress)
  const furtherAdvice = [`if the host no longer exists: ${suggest`member remove ${peer.address}`}`]
  refuse(session, unreachableProblems(node, observed, { forming: false, also: furtherAdvice }))
  const store = await session.state.openPki()
  if (isOfPresentCluster(store, hostState?.files.get(layoutOf(cluster).env)?.text ?? '')) {
    const facts = {
      host: node.name,
      message: `the old member cannot be stopped, as its SSH address ${member.ssh.host} now leads to a present member`,
      next: ['if the old host still exists, switch it off or reinstall it'],
    }
    if (nameOrAddress !== peer.address) throw refusedError({ ...facts, next: [...facts.next, ...furtherAdvice] })
    emit({ type: 'warning', ...facts })
    return forgetHost(fullSession, nameOrAddress)
  }
  // Ask unless the user has declared this member dead with `--gone`, as it may still serve clients.
  const question = `Stop ${node.name}, a member of the cluster that has ended, and clean up its host?`
  if (member.gone !== true && !(await fullSession.ask.confirm(question, '--yes'))) throw notConfirmed()
  await endMembers(session, clusterId)
  await store?.records.forgetEnded((each) => hasSamePeerAddress(each, member))
  emit({
    type: 'note',
    message: `${node.name} can no longer serve the old cluster; to use the host again, enter it in the inventory and run ${suggest`member add NODE`}`,
  })
  return true
}

/** The name for the member's host in this run: that of its node, or its address if another node has its name now. */
function hostName({ nodes }: Cluster, member: FormerMember): NodeName {
  const listed = nodes.find((node) => hasSamePeerAddress(node, member))
  return listed?.name ?? (nodes.some(({ name }) => name === member.name) ? member.peer.address : member.name)
}
