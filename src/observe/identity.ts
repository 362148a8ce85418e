import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { InventoryMistake, type InventoryPlace } from '#inventory/mistake.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from './data/member-data.ts'
import { isAt, type MemberMatch } from './match-members.ts'
import { isHealthy, matchedMembers, memberNameOn, reportedIds } from './members.ts'
import { reached, type ObservedState } from './state.ts'

/**
 * Reasons why etcd's members cannot be matched with the nodes of the inventory. No command may change these members
 * until that is corrected.
 */
export function identityProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  const conflicts = matches.filter((match) => match.kind === 'conflicting')
  const nodes = cluster.nodes.filter((node) => conflicts.some((match) => match.nodes.includes(node)))
  const found = nodes.flatMap((node) => {
    const members = conflicts.filter((match) => match.nodes.includes(node)).map(({ member }) => member)
    return members.length < 2 ? [] : [{ members, error: ofNode(cluster, node, members, observed) }]
  })
  const rest = conflicts.filter(({ member }) => !found.some(({ members }) => members.includes(member)))
  return [...found.map(({ error }) => ({ error })), ...rest.map((match) => ({ error: ofMember(cluster, match) }))]
}

/** The same for one node, at most one problem. Empty if its member is known, or if etcd has none. */
export function nodeIdentityProblems(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  const isUnclear = matches.some(
    (match) => match.kind === 'conflicting' && match.nodes.some((node) => node.name === name),
  )
  if (!isUnclear) return []
  const problems = identityProblems(cluster, observed)
  const own = problems.filter(({ error }) => error.host === name)
  return (own.length > 0 ? own : problems).slice(0, 1)
}

/** Reasons why a command must not change the members of these nodes: it would change another member. */
export function targetProblems(cluster: Cluster, observed: ObservedState, targets: ReadonlySet<NodeName>): Problem[] {
  const unclear = [...targets].flatMap((name) => nodeIdentityProblems(cluster, name, observed))
  // One conflict may concern several targets.
  if (unclear.length > 0)
    return [...new Map(unclear.map((problem) => [`${problem.error.host}: ${problem.error.message}`, problem])).values()]
  return wrongHostProblems(cluster, observed).filter(({ error: { host } }) => host !== undefined && targets.has(host))
}

/** Several members have the same name, so only an ID identifies one of them. */
export function namesakes(name: string, members: readonly MemberEntry[]): DeployError {
  return refusedError({
    code: 'duplicate-member-name',
    message: `etcd has ${members.length} members named ${name}`,
    tried: "read etcd's list of members",
    answered: listed(members),
    // `status` numbers these lines. Each begins with "if", so that they do not look like steps that remove both
    // members.
    next: members.map(
      ({ id, peerUrls }) => `if the one at ${peerUrls.join(', ')} is dead: ${suggest`member remove ${id}`}`,
    ),
  })
}

/**
 * Finds hosts that have the member of another node, because of a wrong address in the inventory. Writing this node's
 * files there would stop that member.
 */
export function wrongHostProblems(cluster: Cluster, observed: ObservedState, joins?: NodeName): Problem[] {
  const matches = matchedMembers(cluster, observed) ?? []
  return cluster.nodes.flatMap((node) => {
    const on = reached(observed, node.name)
    if (on === undefined || node.name === joins) return []
    if (on.process === undefined && !hasMemberData(clusterOn(cluster, node), on)) return []
    const found = memberNameOn(cluster, on)
    const own = matches.find((match) => match.kind === 'matched' && match.node === node)?.member.name
    if (found === undefined || found === node.name || found === own) return []
    return [
      {
        error: new InventoryMistake({
          place: placeOf(cluster, node),
          code: 'host-of-another',
          message: `the host that answers has the member ${found}, not ${node.name}`,
          host: node.name,
          tried: `read the settings of the member at ${node.ssh.host}`,
          next: [
            `correct the address of ${node.name}`,
            `or, if ${found} was renamed in the inventory: restore its name`,
          ],
        }),
      },
    ]
  })
}

function ofNode(cluster: Cluster, node: Node, members: readonly MemberEntry[], observed: ObservedState): DeployError {
  const { name, peer } = node
  const ids = reportedIds(observed)
  const reported = members.find(({ id }) => id === ids.get(name))
  const there = members.find((member) => isAt(cluster, node, member))
  const named = members.filter((member) => member.name === name)
  const facts = {
    host: name,
    tried: "compare etcd's members with the inventory",
    answered: listed(members),
    exitCode: exitCode.refused,
  }
  const owner = reported && cluster.nodes.find((other) => other !== node && isAt(cluster, other, reported))
  const on = reached(observed, name)
  if (owner !== undefined && on !== undefined && memberNameOn(cluster, on) === name)
    return new DeployError({ ...facts, ...copied(cluster, name, owner.name, observed) })
  if (reported !== undefined && there !== undefined && there !== reported)
    return new InventoryMistake({
      ...facts,
      place: placeOf(cluster, node, 'ssh'),
      code: 'host-of-another',
      message: `SSH for ${name} leads to the host of another member, ${reported.name || reported.id}`,
      next: `correct ssh.host of ${name}, or its address`,
    })
  const own = named.find((member) => member !== there)
  if (own === undefined || there === undefined) return namesakes(name, members)
  const [url = ''] = own.peerUrls
  return new InventoryMistake({
    ...facts,
    place: placeOf(cluster, node),
    code: 'address-of-another',
    message: `the name ${name} and the address ${peer.address} belong to two members`,
    next: [
      `correct the address of ${name}: etcd has it at ${hostOf(url)}`,
      `then, to remove one of the two members: ${suggest`member remove ID`}`,
    ],
  })
}

/** etcd starts with the member ID in its data, and gives that member the name and the client URL of this host. */
function copied(cluster: Cluster, name: NodeName, owner: NodeName, observed: ObservedState) {
  const { service, nodes } = cluster
  const left = nodes.filter((node) => ![name, owner].includes(node.name) && isHealthy(reached(observed, node.name)))
  const downtime = left.length < quorumOf(nodes.length) ? 'writes stop during this restart: ' : ''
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
function ofMember(cluster: Cluster, { member, nodes }: Extract<MemberMatch, { kind: 'conflicting' }>): DeployError {
  const node = nodes.find((each) => isAt(cluster, each, member)) ?? nodes[0]
  const names = nodes.map(({ name }) => name).join(' and ')
  return new InventoryMistake({
    place: placeOf(cluster, node),
    message: `${names} of the inventory are the same member in etcd`,
    host: node?.name,
    tried: "compare etcd's members with the inventory",
    answered: listed([member]),
    next: `correct the names and addresses of ${names}`,
  })
}

export function placeOf({ file }: Cluster, node: Node | undefined, key = 'address'): InventoryPlace {
  return { file, path: ['nodes', ...(node === undefined ? [] : [node.name, key])] }
}

function listed(members: readonly MemberEntry[]): string {
  return members.map(({ id, name, peerUrls }) => `${id} is ${name || 'unnamed'} at ${peerUrls.join(', ')}`).join('\n')
}

function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname : url
}
