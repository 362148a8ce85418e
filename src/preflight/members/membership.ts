import type { Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { RemovedMember } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { storedMembersCurrentSince } from '#etcd/releases/changes.ts'
import { refuseStep } from '#etcd/releases/upgrade-rules.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { InventoryMistake } from '#inventory/mistake.ts'
import type { Cluster, Endpoints, Node, NodeName } from '#inventory/model.ts'
import { sameEndpoints } from '#inventory/move.ts'
import { formerPeerUrl, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { wrongHostProblems, identityProblems, nodeIdentityProblems, nodeKeyLocation } from '#observe/identity.ts'
import { isAt } from '#observe/match-members.ts'
import { matchedMembers, memberList, memberNameOn, memberOfNode, voterName, withMemberList } from '#observe/members.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { isVacant } from '#observe/vacant-hosts.ts'
import { changeIpLine } from '../addresses/change-ip-hint.ts'
import { checkNewerData } from '../data/newer.ts'
import { checkQuorumToAdd, checkQuorumToReplace } from '../quorum/members.ts'
import { unfinishedJoin } from './partial-join.ts'
import { unlistedAdvice } from './unlisted.ts'

/**
 * Compares etcd's members with the nodes of the inventory: their number, names, addresses and versions. `up`, which
 * applies the inventory, must not fix these differences: each has its own command, which protects quorum and data.
 */
export function membershipProblems(
  cluster: Cluster,
  withLeavingMember: ObservedState,
  memberChanges: MemberChanges = {},
): Problem[] {
  const { joins, leaves } = memberChanges
  // Ignore the member that is being removed: it may be the reason why another one cannot be identified.
  const observed =
    leaves === undefined
      ? withLeavingMember
      : withMemberList(withLeavingMember, (members) => members.filter(({ id }) => id !== leaves.id))
  const versions = versionProblems(cluster, withLeavingMember, memberChanges)
  // The comparisons below need to know which member belongs to which node. So if that is unclear, or if a node leads to
  // the wrong host, report only that.
  const unclear = identityProblems(cluster, observed)
  if (unclear.length > 0) return [...versions, ...unclear]
  const wrongHosts = wrongHostProblems(cluster, observed, joins)
  if (wrongHosts.length > 0) return [...versions, ...wrongHosts]
  // Without etcd's member list, only the files on the hosts can show differences.
  if (memberList(observed) === undefined) {
    const unlistedVoters = (joins ?? leaves) === undefined ? unlistedInData(cluster, observed) : []
    return [...versions, ...addressProblemsBySettings(cluster, observed), ...unlistedVoters]
  }
  return [
    ...versions,
    // A removal does not report other members that the inventory lacks: each needs a run of its own, so two such
    // members would block each other. An addition must wait for them, as etcd rejects it while a member is down.
    ...(leaves === undefined ? unlistedMemberProblems(cluster, observed) : []),
    ...memberProblems(cluster, observed, memberChanges),
  ]
}

/**
 * Compares each node's peer address with the one in the settings on its host, in place of etcd's member list. If the
 * run wrote other addresses there than etcd knows, the members would never find each other again.
 */
function addressProblemsBySettings(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => {
    const configured = configuredEndpoints(cluster, node.name, observed)
    if (configured === undefined) return []
    // `formerly` has the previous endpoints during an address change.
    const isThere = [node, node.formerly].some(
      (endpoints) =>
        endpoints?.peer.address === configured.peer.address && endpoints.peer.port === configured.peer.port,
    )
    return isThere ? [] : addressProblems(cluster, node, formerPeerUrl(cluster, configured), observed)
  })
}

/** The members that this run adds or removes. */
interface MemberChanges {
  joins?: NodeName | undefined
  leaves?: RemovedMember | undefined
  /** Members may run other releases than the inventory names. */
  mixesReleases?: boolean | undefined
}

/** How a member in etcd's list differs from its node, even if it is not fully added yet. */
export function nodeMembershipProblems(cluster: Cluster, node: Node, observed: ObservedState): Problem[] {
  const versions = versionProblems(cluster, observed).filter(({ error }) => error.host === node.name)
  const unclear = nodeIdentityProblems(cluster, node.name, observed)
  if (unclear.length > 0) return [...versions, ...unclear]
  const member = memberOfNode(cluster, node.name, observed)
  return [...versions, ...(member === undefined ? [] : differencesOf(cluster, node, member, observed))]
}

/** Refuses hosts whose member has another release of etcd than the inventory names. */
export function versionProblems(
  cluster: Cluster,
  observed: ObservedState,
  { mixesReleases }: MemberChanges = {},
): Problem[] {
  if (mixesReleases === true) return []
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    // Without data, no member has run on the host, so an interrupted bootstrap may resume with another version.
    const pushed = hasMemberData(clusterOn(cluster, host), hostState) ? pushedVersion(cluster, hostState) : undefined
    const version = hostState.etcd?.status?.version ?? pushed
    if (version === undefined || version === cluster.version) return []
    const next = refuseStep(version, cluster.version)?.next ?? [
      `to run ${cluster.version}, one member at a time: ${suggest`upgrade ${cluster.version}`}`,
      `to keep ${version}: set version: '${version}' in the inventory`,
    ]
    return refused(
      host,
      { code: 'version-differs', message: `etcd ${version} runs here, but the inventory sets ${cluster.version}` },
      next,
    )
  })
}

export function notAMember(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const mustWait = checkQuorumToAdd(cluster, name, observed).length > 0
  const add = `${mustWait ? 'once the other members are healthy: ' : ''}${suggest`member add ${name}`}`
  const message = `${name} is in the inventory, but not a member of the cluster`
  return refused(name, { code: 'not-a-member', message }, [add])
}

function unlistedMemberProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const unknown = (matchedMembers(cluster, observed) ?? []).filter(({ kind }) => kind === 'unknown')
  return unknown.flatMap(({ member }) => {
    const name = voterName(cluster, observed, member)
    const advice = unlistedAdvice(cluster, observed, member)
    // `voterName` returns the member's ID instead of its name if that name is ambiguous, as when a node has it too.
    if (name !== member.name && member.name !== '')
      return refused(
        name,
        {
          code: 'member-not-in-inventory',
          message: `etcd has another member named ${member.name}, which the inventory does not have`,
        },
        advice,
      )
    return refused(
      name,
      { code: 'member-not-in-inventory', message: `etcd has a member ${name} that the inventory does not have` },
      [...advice, `or, if the member is no longer needed: ${suggest`member remove ${name}`}`],
    )
  })
}

/**
 * Finds the voters that the inventory lacks, in the member lists of the databases. Otherwise a run without quorum would
 * first start the members, and only then be refused. All databases must agree, as one list may be outdated. Before etcd
 * 3.5.26, all of them may be, so nothing is reported.
 */
function unlistedInData(cluster: Cluster, observed: ObservedState): Problem[] {
  const hosts = cluster.nodes.map(({ name }) => reached(observed, name))
  const nodeMemberIds = hosts.map((hostState) => (hostState?.etcd?.status ?? hostState?.logIds)?.memberId)
  if (nodeMemberIds.includes(undefined) || !atLeast(cluster.version, storedMembersCurrentSince)) return []
  const [first = [], ...others] = hosts.map((hostState) => hostState?.storedList?.voters ?? [])
  return first
    .filter((id) => !nodeMemberIds.includes(id) && others.every((voters) => voters.includes(id)))
    .flatMap((id) =>
      refused(
        id,
        { code: 'member-not-in-inventory', message: `etcd has a member ${id} that the inventory does not have` },
        [`bring the quorum back first: ${suggest`start`}`, `then compare the members: ${suggest`member list`}`],
      ),
    )
}

function memberProblems(cluster: Cluster, observed: ObservedState, { joins, leaves }: MemberChanges): Problem[] {
  if (memberList(observed)?.length === 0) return []
  return cluster.nodes
    .filter(({ name }) => name !== joins && name !== leaves?.name)
    .flatMap((node) => {
      const member = memberOfNode(cluster, node.name, observed)
      if (member === undefined) {
        const newerData = checkNewerData(cluster, node, observed)
        return newerData.length > 0 ? newerData : notAMember(cluster, node.name, observed)
      }
      const differences = differencesOf(cluster, node, member, observed)
      // A learner is left from an interrupted join. A run that adds or removes a member does not report it.
      const isAbandonedLearner = member.isLearner && joins === undefined && leaves === undefined
      return differences.length === 0 && isAbandonedLearner ? unfinishedJoin(node.name, member) : differences
    })
}

function differencesOf(cluster: Cluster, node: Node, member: MemberEntry, observed: ObservedState): Problem[] {
  const [listedUrl] = member.peerUrls
  if (listedUrl !== undefined && !(isAt(cluster, node, member) && hasDesiredProtocol(cluster, node, member)))
    return addressProblems(cluster, node, listedUrl, observed)
  const hostState = reached(observed, node.name)
  // A member that another tool runs may have another name: `adopt --convert` renames it, and `--revert` undoes that.
  const isOfOtherTool = hostState?.found !== undefined || hostState?.isReturned === true
  // A member has no name until its first start.
  if (member.name === '' || member.name === node.name || isOfOtherTool) return []
  const message = `etcd knows this member as ${member.name}, the inventory calls it ${node.name}`
  // If the host has the right name, another member that ran with a copy of its data has renamed it in etcd's list.
  const isRenamed = hostState !== undefined && memberNameOn(cluster, hostState) === node.name
  if (isRenamed) {
    // No quorum check protects this command.
    const stops = othersHaveQuorum(cluster, node.name, observed) ? '' : ', which interrupts the writes of the cluster'
    const restart = suggest`exec --sudo --on ${node.name} -- systemctl restart ${cluster.service.name}`
    return refused(node.name, { message }, [`restart it, so that it publishes its name again${stops}: ${restart}`])
  }
  const canReplace = !member.isLearner && checkQuorumToReplace(cluster, node.name, observed).length === 0
  return refused(node.name, { message }, [
    `rename it to ${member.name} in the inventory`,
    ...(canReplace ? [`or rebuild the member under its new name: ${suggest`member replace ${node.name}`}`] : []),
  ])
}

/** While TLS is being enabled (`tls.plain` is set), some members are known by https and others still by http. */
function hasDesiredProtocol({ tls, ...rest }: Cluster, node: Node, { peerUrls }: MemberEntry): boolean {
  const { protocol } = new URL(peerUrl({ tls, ...rest }, node))
  return tls.plain !== undefined || peerUrls.some((url) => url.startsWith(protocol))
}

/** Explains why etcd lists the member at another URL than the inventory, and advises for the most likely cause. */
function addressProblems(cluster: Cluster, node: Node, listedUrl: string, observed: ObservedState): Problem[] {
  const { name } = node
  const desired = peerUrl(cluster, node)
  const oldUrl = new URL(listedUrl)
  const newUrl = new URL(desired)
  const message = `etcd knows ${name} at ${listedUrl}, the inventory says ${desired}`
  if (oldUrl.protocol !== newUrl.protocol) {
    const next =
      newUrl.protocol === 'https:'
        ? suggest`tls enable`
        : 'TLS cannot be disabled: data and keys would cross the network unencrypted'
    return refused(name, { code: 'address-differs', message }, [next])
  }
  const { address } = node.peer
  // The inventory gives this node the address of another member.
  const other = memberList(observed)?.find((member) => member.peerUrls[0] !== listedUrl && isAt(cluster, node, member))
  if (other !== undefined)
    return addressMistake(cluster, node, message, [
      `correct the address of ${name}: ${address} is the address of ${other.name || other.id}`,
      `or, if the hosts have swapped addresses: move one of them to a third address first, with ${suggest`change-ip`}`,
    ])
  const hostState = reached(observed, name)
  // The address in the inventory leads to a host without a member: it is mistyped, or meant for a replacement.
  if (hostState !== undefined && isVacant(clusterOn(cluster, node), hostState))
    return addressMistake(cluster, node, `${message}, where ${name} has no data`, [
      `correct the address of ${name}`,
      `or, if the previous host is lost: ${suggest`member replace ${name}`}`,
    ])
  // Otherwise the member is meant to move.
  const configured = configuredEndpoints(cluster, name, observed)
  const id = memberOfNode(cluster, name, observed)?.id
  // `change-ip` has nothing to move if only etcd's list was changed, by `etcdctl member update`.
  const command =
    id !== undefined && configured !== undefined && sameEndpoints(configured, node)
      ? suggest`exec --sudo --on ${name} -- ${layoutOf(cluster).wrapper} member update ${id} --peer-urls ${desired}`
      : changeIpLine(node, [oldUrl, newUrl], configured)
  return addressMistake(
    cluster,
    node,
    message,
    [command, `or, if the inventory is wrong: correct the address of ${name}`],
    1,
  )
}

/**
 * Builds the error about a node's address in the inventory. `correction` is the index of the line in `next` that says
 * to correct the inventory; that line later gets the file name and line number as a prefix.
 */
function addressMistake(cluster: Cluster, node: Node, message: string, next: string[], correction = 0): Problem[] {
  return [
    {
      error: new InventoryMistake({
        place: { ...nodeKeyLocation(cluster, node), correction },
        code: 'address-differs',
        message,
        host: node.name,
        tried: "compare etcd's members with the inventory",
        next,
      }),
    },
  ]
}

/** The endpoints in the settings on the node's host. */
function configuredEndpoints(cluster: Cluster, name: NodeName, observed: ObservedState): Endpoints | undefined {
  const hostState = reached(observed, name)
  return hostState && endpointsOn(cluster, hostState)
}

function refused(host: string, headline: Headline, next: string[]): Problem[] {
  return refusalOn(host, {
    ...headline,
    tried: "compare etcd's members with the inventory",
    next,
  })
}
