import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Formation, Remembered } from '#desired/formation.ts'
import { isNoMemberYet } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { clusterTokenOn } from '#observe/cluster-token.ts'
import { otherDataOwner, type DataOwner } from '#observe/data/data-owner.ts'
import { hasMemberData, hasWholeMember, lacksData } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { takeOver } from '#observe/foreign/traces.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { isHealthy, memberList, memberOfNode, waitsForPeers } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { checkDeletedData } from './data/deleted.ts'
import { checkDataPaths } from './data/elsewhere.ts'
import { dataGone, notMounted, unmounted } from './data/missing.ts'
import { checkForeignData } from './data/other-cluster.ts'
import { nodeProblems } from './members/membership.ts'
import { unfinishedJoin } from './members/partial-join.ts'
import { checkOneCluster } from './members/sides.ts'
import { unfinishedOperation } from './unfinished.ts'

type Recorded = Remembered & { members?: readonly RecordedMember[] }
type Joining = { joins: NodeName | undefined; local: OperationRecord | undefined }

/**
 * etcd derives the cluster and member IDs from names, URLs and token. If two of three members were wiped and started as
 * `new`, they would form the same cluster again beside the third, and data would silently diverge. So each bootstrap
 * has a random token, and every trace of an earlier bootstrap counts: records in `pki/` and on hosts, data and
 * certificates. With `on`, only the data of these nodes matters. `local` is the controller's operation record.
 */
export function decideFormation(
  cluster: Cluster,
  observed: ObservedState,
  remembered: Recorded | undefined,
  freshToken: string,
  joins?: NodeName,
  { on, local }: { on?: ReadonlySet<NodeName> | undefined; local?: OperationRecord | undefined } = {},
): { formation: Formation } | { refused: Problem[] } {
  const formed = remembered ?? reachedHosts(observed).find(([, host]) => host.formed !== undefined)?.[1].formed
  const changed = on === undefined ? observed : { hosts: new Map([...observed.hosts].filter(([name]) => on.has(name))) }
  if (formed !== undefined) return formedBefore(cluster, observed, changed, formed, { joins, local })
  return bootstrapOrResume(cluster, changed, freshToken)
}

function formedBefore(
  cluster: Cluster,
  observed: ObservedState,
  changed: ObservedState,
  formed: Recorded,
  { joins, local }: Joining,
): { formation: Formation } | { refused: Problem[] } {
  const hosts = reachedHosts(changed)
  // Check first for data at another path or in deleted files, which would otherwise be reported as lost. `member add`
  // stops no member, so deleted files do not matter to it. The advice depends on the quorum, so it needs all hosts.
  const among = new Set(changed.hosts.keys())
  const inUse = [
    ...checkDataPaths(cluster, observed, among),
    ...(joins === undefined ? checkDeletedData(cluster, observed, among) : []),
  ]
  if (inUse.length > 0) return { refused: inUse }
  const isOwn = (name: NodeName): boolean => reached(changed, name)?.formed?.clusterId === formed.clusterId
  const divided = checkOneCluster(cluster, observed, (name) => name !== joins && isOwn(name))
  if (divided.length > 0) return { refused: divided }
  // If no member is healthy, none can be replaced: the members that have data must start first.
  const serves = reachedHosts(observed).some(([, host]) => isHealthy(host))
  const whole = reachedHosts(observed).filter(([name, host]) => hasWholeMember(clusterOn(cluster, name), host))
  const waiting = serves ? [] : whole.map(([name]) => name)
  const refused = hosts.flatMap(([name, host]) => {
    if (host.formed !== undefined && host.formed.clusterId !== formed.clusterId)
      return otherCluster(
        name,
        `this host has a record of the cluster with ID ${host.formed.clusterId}`,
        formed.clusterId,
      )
    // The running member may differ from the record, because its data may come from another cluster's snapshot.
    const runs = host.etcd?.clusterId
    if (runs !== undefined && runs !== formed.clusterId)
      return otherCluster(name, `the running member belongs to the cluster with ID ${runs}`, formed.clusterId)
    // Until its conversion, its data lies as the previous tool has left it.
    if (host.found !== undefined || host.isReturned === true) return []
    const own = clusterOn(cluster, name)
    if (name === joins && isBareMountPoint(own, host)) return notMounted(cluster, name, host)
    if (name === joins && lacksData(own, host) && isSecondVoter(cluster, whole))
      return dataGone(cluster, name, host, { observed, local })
    // `member add` renames the data, so its owner does not matter.
    if (name === joins) return checkForeignData(cluster, name, host, formed.clusterId)
    const owner = otherDataOwner(own, host)
    if (owner !== undefined) {
      // Never change data of another cluster, nor advise to run etcd as its owner.
      const foreign = host.logIds === undefined ? [] : checkForeignData(cluster, name, host, formed.clusterId)
      if (foreign.length > 0) return foreign
      if (owner.isInUse) return otherAccount(own, name, owner)
    }
    if (!lacksData(own, host)) return []
    return missing(cluster, name, host, observed, { waiting, recorded: formed.members, joins, local })
  })
  if (refused.length > 0) return { refused }
  return { formation: { kind: 'formed', token: formed.token, clusterId: formed.clusterId } }
}

/** Whether the second of two nodes has got its vote: beside a learner, the first would elect itself. */
function isSecondVoter({ nodes, version }: Cluster, others: readonly (readonly [NodeName, ReachedHost])[]): boolean {
  return nodes.length === 2 && atLeast(version, '3.4.0') && others.some(([, on]) => waitsForPeers(on))
}

/** If etcd does not list the node, its host never had data. A listed member without a name has never started. */
function missing(
  cluster: Cluster,
  name: NodeName,
  host: ReachedHost,
  observed: ObservedState,
  { waiting, recorded, joins, local }: { waiting: readonly NodeName[]; recorded: Recorded['members'] } & Joining,
): Problem[] {
  // Two members that need a replacement would refuse each other's.
  const isReplaced =
    joins !== undefined && !['absent', 'joining'].includes(stateOfMember(cluster, joins, observed).kind)
  const isObstacle = isReplaced && unfinishedOperation(observed, local) === undefined
  const gone = dataGone(cluster, name, host, { observed, waiting, isObstacle, local })
  const node = cluster.nodes.find((each) => each.name === name)
  const members = memberList(observed)
  if (node === undefined) return gone
  if (members === undefined) return isNoMemberYet(cluster, node, recorded, observed) ? noMemberYet(name) : gone
  // A mistyped address leads to another host, while the member may be healthy at the address that etcd knows.
  const misplaced = nodeProblems(cluster, node, observed)
  if (misplaced.length > 0) return misplaced
  const entry = memberOfNode(cluster, name, observed)
  if (entry === undefined) return []
  return entry.name === '' ? unfinishedJoin(name, entry) : gone
}

function noMemberYet(name: NodeName): Problem[] {
  return refusalOn(name, {
    message: 'this node is no member yet, and only a cluster with quorum can add one',
    tried: 'compare the inventory with the members in pki/',
    next: [
      `if the members are only stopped: start them with ${suggest`start --on NODES`}, then ${suggest`member add ${name}`}`,
      `if too many of them are lost: ${suggest`recover`} forms a new cluster, also on this host`,
    ],
  })
}

/** A member publishes its client URLs when it first starts, so a listed member without them has never started. */
function hasNotPublished(name: NodeName, observed: ObservedState): boolean {
  return (
    memberList(observed)?.some((member) => member.clientUrls.length === 0 && ['', name].includes(member.name)) === true
  )
}

function otherAccount({ paths, service }: HostCluster, name: NodeName, { user, group }: DataOwner): Problem[] {
  return refusalOn(name, {
    code: 'service-user-changed',
    message: `the member runs as ${user}:${group}, but the inventory sets ${service.user}:${service.group}`,
    tried: `look at ${paths.data}/member`,
    next: [
      `to keep the present account, set in the inventory: service: { user: '${user}', group: '${group}' }`,
      'etcd-deploy does not change the account of a member that was set up: it would lose access to its keys and its log while it runs',
    ],
  })
}

/** If no formed cluster is recorded, this is the first bootstrap, or an interrupted one, which keeps its token. */
function bootstrapOrResume(
  cluster: Cluster,
  observed: ObservedState,
  freshToken: string,
): { formation: Formation } | { refused: Problem[] } {
  const hosts = reachedHosts(observed)
  const hasData = ([name, host]: [NodeName, ReachedHost]): boolean => hasMemberData(clusterOn(cluster, name), host)
  const withData = hosts.filter(hasData)
  const begun = (withData.length > 0 ? withData : hosts).map(([name, host]) => ({
    name,
    token: tokenOn(cluster, host),
  }))
  const foreign = withData.length === 0 ? [] : begun.filter(({ token }) => token === undefined)
  if (foreign.length > 0) return { refused: foreign.flatMap(({ name }) => handBuilt(cluster, name)) }
  const tokens = new Set(begun.map(({ token }) => token).filter((token) => token !== undefined))
  if (withData.length > 0 && tokens.size > 1) return { refused: begun.flatMap(({ name }) => handBuilt(cluster, name)) }
  const wasReady = hosts.some(([, host]) => host.files.has(layoutOf(cluster).wasReady))
  if (wasReady) {
    const gone = hosts.filter((each) => !hasData(each) && !hasNotPublished(each[0], observed))
    if (gone.length > 0) return { refused: gone.flatMap(([name, host]) => dataGone(cluster, name, host, { observed })) }
  }
  const bare = hosts.filter(([name, host]) => isBareMountPoint(clusterOn(cluster, name), host))
  if (bare.length > 0) return { refused: bare.flatMap(([name, host]) => notMounted(cluster, name, host)) }
  const [token = freshToken] = tokens
  return { formation: { kind: 'bootstrap', token } }
}

function isBareMountPoint(own: HostCluster, host: ReachedHost): boolean {
  return !hasMemberData(own, host) && unmounted(own, host).length > 0
}

/** The token that an interrupted bootstrap of this cluster has written to the host. */
function tokenOn(cluster: Cluster, host: ReachedHost): string | undefined {
  if (ownershipOf(cluster, host, 'settings').kind !== 'ours') return undefined
  return clusterTokenOn(cluster, host)
}

function otherCluster(host: NodeName, found: string, expected: string): Problem[] {
  return refusalOn(host, {
    code: 'other-cluster',
    message: `${found}, but this cluster has ID ${expected}`,
    tried: 'compare the cluster IDs recorded on hosts and in pki/ with the running members',
    next: [
      'use the inventory and the pki/ directory that belong to these hosts',
      'if the data of another cluster was restored on this host by mistake: restore the data of this member instead',
    ],
  })
}

function handBuilt(cluster: Cluster, name: NodeName): Problem[] {
  const { data } = clusterOn(cluster, name).paths
  return refusalOn(name, {
    code: 'foreign-data',
    message: `${data} holds the data of a member that etcd-deploy did not create`,
    tried: `look into ${data}`,
    next: [
      `if it belongs to another cluster: set ${pathKey(cluster, name, 'data')} to another directory, or use another host`,
      takeOver,
    ],
  })
}
