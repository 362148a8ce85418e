import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { InventoryMistake, type InventoryLocation } from '#inventory/mistake.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from './data/member-data.ts'
import { isAt, type MemberMatch } from './match-members.ts'
import { isHealthy, matchedMembers, memberNameOn, reportedIds } from './members.ts'
import { reached, type ObservedState } from './state.ts'

/**
 * Each of etcd's members is matched with a node of the inventory, by ID, address and name. Reports the conflicts: one
 * node that matches several members, or one member that matches several nodes. No command may change these members
 * until that is corrected.
 */
export function identityProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  const conflicts = matches.filter((match) => match.kind === 'conflicting')
  const nodes = cluster.nodes.filter((node) => conflicts.some((match) => match.nodes.includes(node)))
  const nodeConflicts = nodes.flatMap((node) => {
    const members = conflicts.filter((match) => match.nodes.includes(node)).map(({ member }) => member)
    return members.length < 2 ? [] : [{ members, error: nodeConflictError(cluster, node, members, observed) }]
  })
  // In the remaining conflicts, one member matches several nodes.
  const memberConflicts = conflicts.filter(
    ({ member }) => !nodeConflicts.some(({ members }) => members.includes(member)),
  )
  return [
    ...nodeConflicts.map(({ error }) => ({ error })),
    ...memberConflicts.map((match) => ({ error: memberConflictError(cluster, match) })),
  ]
}

/**
 * Like `identityProblems`, for one node. Returns at most one problem, and none if the node's member is identified or
 * etcd has none.
 */
export function nodeIdentityProblems(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  const isUnclear = matches.some(
    (match) => match.kind === 'conflicting' && match.nodes.some((node) => node.name === name),
  )
  if (!isUnclear) return []
  const problems = identityProblems(cluster, observed)
  const nodeProblems = problems.filter(({ error }) => error.host === name)
  return (nodeProblems.length > 0 ? nodeProblems : problems).slice(0, 1)
}

/**
 * Reports the `targets` whose member is ambiguous, or whose host runs another node's member. A command for these nodes
 * could change the wrong member.
 */
export function targetProblems(cluster: Cluster, observed: ObservedState, targets: ReadonlySet<NodeName>): Problem[] {
  const unclear = [...targets].flatMap((name) => nodeIdentityProblems(cluster, name, observed))
  // One conflict may concern several targets.
  if (unclear.length > 0)
    return [...new Map(unclear.map((problem) => [`${problem.error.host}: ${problem.error.message}`, problem])).values()]
  return wrongHostProblems(cluster, observed).filter(({ error: { host } }) => host !== undefined && targets.has(host))
}

/** Several members have the same name, so only an ID identifies one of them. */
export function duplicateNameError(name: string, members: readonly MemberEntry[]): DeployError {
  return refusedError({
    code: 'duplicate-member-name',
    message: `etcd has ${members.length} members named ${name}`,
    tried: "read etcd's list of members",
    answered: membersText(members),
    // `status` prints advice as a numbered list. Each line begins with "if", so that nobody follows all of them and
    // removes both members.
    next: members.map(
      ({ id, peerUrls }) => `if the one at ${peerUrls.join(', ')} is dead: ${suggest`member remove ${id}`}`,
    ),
  })
}

/**
 * Finds hosts that have the member of another node, because of a wrong address in the inventory. Writing this node's
 * files there would stop that member. `joiningNode`, which the command is adding to the cluster, is not checked here.
 */
export function wrongHostProblems(cluster: Cluster, observed: ObservedState, joiningNode?: NodeName): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  return cluster.nodes.flatMap((node) => {
    const hostState = reached(observed, node.name)
    if (hostState === undefined || node.name === joiningNode) return []
    if (hostState.process === undefined && !hasMemberData(clusterOn(cluster, node), hostState)) return []
    const nameOnHost = memberNameOn(cluster, hostState)
    const listedName = matches.find((match) => match.kind === 'matched' && match.node === node)?.member.name
    if (nameOnHost === undefined || nameOnHost === node.name || nameOnHost === listedName) return []
    return [
      {
        error: new InventoryMistake({
          place: nodeKeyLocation(cluster, node),
          code: 'host-of-another',
          message: `the host that answers has the member ${nameOnHost}, not ${node.name}`,
          host: node.name,
          tried: `read the settings of the member at ${node.ssh.host}`,
          next: [
            `correct the address of ${node.name}`,
            `or, if ${nameOnHost} was renamed in the inventory: restore its name`,
          ],
        }),
      },
    ]
  })
}

/** Explains why one node matches several members, by its host's member ID, its address or its name. */
function nodeConflictError(
  cluster: Cluster,
  node: Node,
  members: readonly MemberEntry[],
  observed: ObservedState,
): DeployError {
  const { name, peer } = node
  const ids = reportedIds(observed)
  const memberOnHost = members.find(({ id }) => id === ids.get(name))
  const memberAtAddress = members.find((member) => isAt(cluster, node, member))
  const membersWithName = members.filter((member) => member.name === name)
  const facts = {
    host: name,
    tried: "compare etcd's members with the inventory",
    answered: membersText(members),
    exitCode: exitCode.refused,
  }
  // If the host is set up for this node, but runs with the ID of another node's member, its data is a copy.
  const owner = memberOnHost && cluster.nodes.find((other) => other !== node && isAt(cluster, other, memberOnHost))
  const hostState = reached(observed, name)
  if (owner !== undefined && hostState !== undefined && memberNameOn(cluster, hostState) === name)
    return new DeployError({ ...facts, ...copiedDataDetails(cluster, name, owner.name, observed) })
  if (memberOnHost !== undefined && memberAtAddress !== undefined && memberAtAddress !== memberOnHost)
    return new InventoryMistake({
      ...facts,
      place: nodeKeyLocation(cluster, node, 'ssh'),
      code: 'host-of-another',
      message: `SSH for ${name} leads to the host of another member, ${memberOnHost.name || memberOnHost.id}`,
      next: `correct ssh.host of ${name}, or its address`,
    })
  const memberByName = membersWithName.find((member) => member !== memberAtAddress)
  if (memberByName === undefined || memberAtAddress === undefined) return duplicateNameError(name, members)
  const [url = ''] = memberByName.peerUrls
  return new InventoryMistake({
    ...facts,
    place: nodeKeyLocation(cluster, node),
    code: 'address-of-another',
    message: `the name ${name} and the address ${peer.address} belong to two members`,
    next: [
      `correct the address of ${name}: etcd has it at ${hostOf(url)}`,
      `then, to remove one of the two members: ${suggest`member remove ID`}`,
    ],
  })
}

/**
 * The error for the node `name`, whose host has a copy of `owner`'s data. etcd takes its member ID from the data, so it
 * runs as `owner`'s member, and overwrites that member's name and client URL with its own.
 */
function copiedDataDetails(cluster: Cluster, name: NodeName, owner: NodeName, observed: ObservedState) {
  const { service, nodes } = cluster
  const healthyOthers = nodes.filter(
    (node) => ![name, owner].includes(node.name) && isHealthy(reached(observed, node.name)),
  )
  const downtime = healthyOthers.length < quorumOf(nodes.length) ? 'writes stop during this restart: ' : ''
  return {
    code: 'data-copied',
    message: `${name} has a copy of ${owner}'s data, and runs as that member`,
    next: [
      suggest`exec --sudo --on ${name} -- systemctl stop ${service.name}`,
      `${downtime}${suggest`exec --sudo --on ${owner} -- systemctl restart ${service.name}`}`,
      suggest`member replace ${name}`,
    ],
  }
}

/** One member matches several nodes. */
function memberConflictError(
  cluster: Cluster,
  { member, nodes }: Extract<MemberMatch, { kind: 'conflicting' }>,
): DeployError {
  const node = nodes.find((each) => isAt(cluster, each, member)) ?? nodes[0]
  const names = nodes.map(({ name }) => name).join(' and ')
  return new InventoryMistake({
    place: nodeKeyLocation(cluster, node),
    message: `${names} of the inventory are the same member in etcd`,
    host: node?.name,
    tried: "compare etcd's members with the inventory",
    answered: membersText([member]),
    next: `correct the names and addresses of ${names}`,
  })
}

/** The place of a node's key in the inventory's file, for an error that points there. */
export function nodeKeyLocation({ file }: Cluster, node: Node | undefined, key = 'address'): InventoryLocation {
  return { file, path: ['nodes', ...(node === undefined ? [] : [node.name, key])] }
}

function membersText(members: readonly MemberEntry[]): string {
  return members.map(({ id, name, peerUrls }) => `${id} is ${name || 'unnamed'} at ${peerUrls.join(', ')}`).join('\n')
}

function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname : url
}
