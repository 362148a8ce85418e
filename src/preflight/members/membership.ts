import type { Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { RemovedMember } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { refuseStep } from '#etcd/releases/upgrade-rules.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { InventoryMistake } from '#inventory/mistake.ts'
import type { Cluster, Endpoints, Node, NodeName } from '#inventory/model.ts'
import { sameEndpoints } from '#inventory/move.ts'
import { formerPeerUrl, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { wrongHostProblems, identityProblems, nodeIdentityProblems, placeOf } from '#observe/identity.ts'
import { isAt } from '#observe/match-members.ts'
import { matchedMembers, memberList, memberNameOn, memberOfNode, nameOf, withMembers } from '#observe/members.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { isVacant } from '#observe/vacant-hosts.ts'
import { changeIpLine } from '../addresses/change-ip-hint.ts'
import { checkNewerData } from '../data/newer.ts'
import { checkQuorumToAdd, checkQuorumToReplace } from '../quorum/members.ts'
import { unfinishedJoin } from './partial-join.ts'
import { unlistedAdvice } from './unlisted.ts'

/** Differences that `up` must not fix by itself: each has its own command, which protects quorum and data. */
export function membershipProblems(cluster: Cluster, withRemoved: ObservedState, coming: Coming = {}): Problem[] {
  const { joins, leaves } = coming
  // The member that is being removed may be the reason why another one cannot be identified.
  const observed =
    leaves === undefined
      ? withRemoved
      : withMembers(withRemoved, (members) => members.filter(({ id }) => id !== leaves.id))
  const versions = versionProblems(cluster, withRemoved, coming)
  const unclear = identityProblems(cluster, observed)
  if (unclear.length > 0) return [...versions, ...unclear]
  const elsewhere = wrongHostProblems(cluster, observed, joins)
  if (elsewhere.length > 0) return [...versions, ...elsewhere]
  if (memberList(observed) === undefined) {
    const stored = (joins ?? leaves) === undefined ? unlistedInData(cluster, observed) : []
    return [...versions, ...movedBySettings(cluster, observed), ...stored]
  }
  return [
    ...versions,
    // A dead member must be removed first: while a member is down, etcd rejects every add. If several are to be
    // removed, each has its own run.
    ...(leaves === undefined ? unlisted(cluster, observed) : []),
    ...memberProblems(cluster, observed, coming),
  ]
}

/**
 * If no member returns the member list, the settings on the hosts show where etcd knows its members. With other
 * addresses in these settings, the members would never find each other again.
 */
function movedBySettings(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => {
    const stands = presentEndpoints(cluster, node.name, observed)
    if (stands === undefined) return []
    const isThere = [node, node.formerly].some(
      (place) => place?.peer.address === stands.peer.address && place.peer.port === stands.peer.port,
    )
    return isThere ? [] : moved(cluster, node, formerPeerUrl(cluster, stands), observed)
  })
}

/** The members that this run adds or removes. */
interface Coming {
  joins?: NodeName | undefined
  leaves?: RemovedMember | undefined
  /** Members may run other releases than the inventory names. */
  mixesReleases?: boolean | undefined
}

/** How a member in etcd's list differs from its node, even if it is not fully added yet. */
export function nodeProblems(cluster: Cluster, node: Node, observed: ObservedState): Problem[] {
  const versions = versionProblems(cluster, observed).filter(({ error }) => error.host === node.name)
  const unclear = nodeIdentityProblems(cluster, node.name, observed)
  if (unclear.length > 0) return [...versions, ...unclear]
  const member = memberOfNode(cluster, node.name, observed)
  return [...versions, ...(member === undefined ? [] : differs(cluster, node, member, observed))]
}

export function versionProblems(cluster: Cluster, observed: ObservedState, { mixesReleases }: Coming = {}): Problem[] {
  if (mixesReleases === true) return []
  return reachedHosts(observed).flatMap(([host, on]) => {
    // Without data, no member has run on the host, so an interrupted bootstrap may resume with another version.
    const pushed = hasMemberData(clusterOn(cluster, host), on) ? pushedVersion(cluster, on) : undefined
    const version = on.etcd?.status?.version ?? pushed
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

function unlisted(cluster: Cluster, observed: ObservedState): Problem[] {
  const unknown = (matchedMembers(cluster, observed) ?? []).filter(({ kind }) => kind === 'unknown')
  return unknown.flatMap(({ member }) => {
    const name = nameOf(cluster, observed, member)
    const advice = unlistedAdvice(cluster, observed, member)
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
 * Without quorum, only the databases show a voter that the inventory lacks. The run would start the members, and be
 * refused then. One database alone may be outdated, as may all those of older releases.
 */
function unlistedInData(cluster: Cluster, observed: ObservedState): Problem[] {
  const hosts = cluster.nodes.map(({ name }) => reached(observed, name))
  const own = hosts.map((on) => (on?.etcd?.status ?? on?.logIds)?.memberId)
  if (own.includes(undefined) || !atLeast(cluster.version, '3.5.26')) return []
  const [first = [], ...others] = hosts.map((on) => on?.storedList?.voters ?? [])
  return first
    .filter((id) => !own.includes(id) && others.every((voters) => voters.includes(id)))
    .flatMap((id) =>
      refused(
        id,
        { code: 'member-not-in-inventory', message: `etcd has a member ${id} that the inventory does not have` },
        [`bring the quorum back first: ${suggest`start`}`, `then compare the members: ${suggest`member list`}`],
      ),
    )
}

function memberProblems(cluster: Cluster, observed: ObservedState, { joins, leaves }: Coming): Problem[] {
  if (memberList(observed)?.length === 0) return []
  return cluster.nodes
    .filter(({ name }) => name !== joins && name !== leaves?.name)
    .flatMap((node) => {
      const member = memberOfNode(cluster, node.name, observed)
      if (member === undefined) {
        const keep = checkNewerData(cluster, node, observed)
        return keep.length > 0 ? keep : notAMember(cluster, node.name, observed)
      }
      const found = differs(cluster, node, member, observed)
      // A run that adds or removes a member deals with that member alone.
      const isLeftOver = member.isLearner && joins === undefined && leaves === undefined
      return found.length === 0 && isLeftOver ? unfinishedJoin(node.name, member) : found
    })
}

function differs(cluster: Cluster, node: Node, member: MemberEntry, observed: ObservedState): Problem[] {
  const [now] = member.peerUrls
  if (now !== undefined && !(isAt(cluster, node, member) && hasDesiredProtocol(cluster, node, member)))
    return moved(cluster, node, now, observed)
  const on = reached(observed, node.name)
  // A member that another tool runs may have another name: `adopt --convert` renames it, and `--revert` undoes that.
  const isOfOtherTool = on?.found !== undefined || on?.isReturned === true
  if (member.name === '' || member.name === node.name || isOfOtherTool) return []
  const message = `etcd knows this member as ${member.name}, the inventory calls it ${node.name}`
  // Another member that ran with a copy of its data has renamed it in etcd's list.
  const isRenamed = on !== undefined && memberNameOn(cluster, on) === node.name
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

/** While TLS is being enabled, some members are known by https and others still by http. */
function hasDesiredProtocol({ tls, ...rest }: Cluster, node: Node, { peerUrls }: MemberEntry): boolean {
  const { protocol } = new URL(peerUrl({ tls, ...rest }, node))
  return tls.plain !== undefined || peerUrls.some((url) => url.startsWith(protocol))
}

function moved(cluster: Cluster, node: Node, now: string, observed: ObservedState): Problem[] {
  const { name } = node
  const desired = peerUrl(cluster, node)
  const [before, after] = [new URL(now), new URL(desired)]
  const message = `etcd knows ${name} at ${now}, the inventory says ${desired}`
  if (before.protocol !== after.protocol) {
    const next =
      after.protocol === 'https:'
        ? suggest`tls enable`
        : 'TLS cannot be disabled: data and keys would cross the network unencrypted'
    return refused(name, { code: 'address-differs', message }, [next])
  }
  const { address } = node.peer
  const other = memberList(observed)?.find((member) => member.peerUrls[0] !== now && isAt(cluster, node, member))
  if (other !== undefined)
    return mistaken(cluster, node, message, [
      `correct the address of ${name}: ${address} is the address of ${other.name || other.id}`,
      `or, if the hosts have swapped addresses: move one of them to a third address first, with ${suggest`change-ip`}`,
    ])
  const on = reached(observed, name)
  if (on !== undefined && isVacant(clusterOn(cluster, node), on))
    return mistaken(cluster, node, `${message}, where ${name} has no data`, [
      `correct the address of ${name}`,
      `or, if the previous host is lost: ${suggest`member replace ${name}`}`,
    ])
  const stands = presentEndpoints(cluster, name, observed)
  const id = memberOfNode(cluster, name, observed)?.id
  // `change-ip` has nothing to move if only etcd's list was changed, by `etcdctl member update`.
  const command =
    id !== undefined && stands !== undefined && sameEndpoints(stands, node)
      ? suggest`exec --sudo --on ${name} -- ${layoutOf(cluster).wrapper} member update ${id} --peer-urls ${desired}`
      : changeIpLine(node, [before, after], stands)
  return mistaken(cluster, node, message, [command, `or, if the inventory is wrong: correct the address of ${name}`], 1)
}

/** `correction`: the index of the next step that corrects the line in the inventory. */
function mistaken(cluster: Cluster, node: Node, message: string, next: string[], correction = 0): Problem[] {
  return [
    {
      error: new InventoryMistake({
        place: { ...placeOf(cluster, node), correction },
        code: 'address-differs',
        message,
        host: node.name,
        tried: "compare etcd's members with the inventory",
        next,
      }),
    },
  ]
}

function presentEndpoints(cluster: Cluster, name: NodeName, observed: ObservedState): Endpoints | undefined {
  const on = reached(observed, name)
  return on && endpointsOn(cluster, on)
}

function refused(host: string, headline: Headline, next: string[]): Problem[] {
  return refusalOn(host, {
    ...headline,
    tried: "compare etcd's members with the inventory",
    next,
  })
}
