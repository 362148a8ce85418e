import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { BootstrapState, ClusterIdAndToken } from '#desired/formation.ts'
import { isNoMemberYet } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { clusterTokenOn } from '#observe/cluster-token.ts'
import { otherDataOwner, type DataOwner } from '#observe/data/data-owner.ts'
import { hasMemberData, hasCompleteData, lacksData } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { adoptAdvice } from '#observe/foreign/traces.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { isHealthy, memberList, memberOfNode, waitsForPeers } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { checkDataPaths } from './data/elsewhere.ts'
import { checkLostFiles } from './data/lost-files.ts'
import { missingDataError, notMounted, unmounted } from './data/missing.ts'
import { checkForeignData } from './data/other-cluster.ts'
import { nodeMembershipProblems } from './members/membership.ts'
import { checkOneCluster } from './members/one-cluster.ts'
import { unfinishedJoin } from './members/partial-join.ts'
import { unfinishedOperation } from './unfinished.ts'

/** What `pki/` or a host has recorded about the bootstrap of the cluster. */
type Recorded = ClusterIdAndToken & { members?: readonly RecordedMember[] }
/**
 * `joins` is the node that this run adds as a member. `local` is the controller's record of an unfinished operation.
 */
type Joining = { joins: NodeName | undefined; local: OperationRecord | undefined }

/**
 * Decides whether the hosts must bootstrap a cluster or already have one, and refuses if their data allows neither.
 *
 * etcd derives the cluster and member IDs from names, URLs and token. If two of three members were wiped and started as
 * `new`, they would bootstrap the same cluster again beside the third, and data would silently diverge. So each
 * bootstrap has a random token, and every trace of an earlier bootstrap counts: the record in `pki/`
 * (`recordedCluster`), the records on the hosts, and their data. With `on`, only the data of these nodes matters.
 */
export function decideBootstrapState(
  cluster: Cluster,
  observed: ObservedState,
  recordedCluster: Recorded | undefined,
  freshToken: string,
  joins?: NodeName,
  { on: selectedNodes, local }: { on?: ReadonlySet<NodeName> | undefined; local?: OperationRecord | undefined } = {},
): { formation: BootstrapState } | { refused: Problem[] } {
  // `formed` is the marker file that each host gets when the cluster has been bootstrapped.
  const bootstrap = recordedCluster ?? reachedHosts(observed).find(([, host]) => host.formed !== undefined)?.[1].formed
  const selected =
    selectedNodes === undefined
      ? observed
      : { hosts: new Map([...observed.hosts].filter(([name]) => selectedNodes.has(name))) }
  if (bootstrap !== undefined) return checkExistingCluster(cluster, observed, selected, bootstrap, { joins, local })
  return bootstrapOrResume(cluster, selected, freshToken)
}

/** Checks that each of the `selected` hosts belongs to the recorded cluster, and still has its member's data. */
function checkExistingCluster(
  cluster: Cluster,
  observed: ObservedState,
  selected: ObservedState,
  bootstrap: Recorded,
  { joins, local }: Joining,
): { formation: BootstrapState } | { refused: Problem[] } {
  const hosts = reachedHosts(selected)
  // First look for data that is at another path, or in deleted files that a member still has open, as it would
  // otherwise be reported as lost. Deleted files do not matter to `member add`, which stops no member. Both checks get
  // all hosts, because their advice depends on the quorum.
  const selectedNames = new Set(selected.hosts.keys())
  const dataProblems = [
    ...checkDataPaths(cluster, observed, selectedNames),
    ...(joins === undefined ? checkLostFiles(cluster, observed, selectedNames) : []),
  ]
  if (dataProblems.length > 0) return { refused: dataProblems }
  const isOfThisCluster = (name: NodeName): boolean =>
    reached(selected, name)?.formed?.clusterId === bootstrap.clusterId
  const splitProblems = checkOneCluster(cluster, observed, (name) => name !== joins && isOfThisCluster(name))
  if (splitProblems.length > 0) return { refused: splitProblems }
  // If no member is healthy, none can be replaced: the members that have data (`waiting`) must start first.
  const isAnyHealthy = reachedHosts(observed).some(([, host]) => isHealthy(host))
  const hostsWithData = reachedHosts(observed).filter(([name, host]) => hasCompleteData(clusterOn(cluster, name), host))
  const waiting = isAnyHealthy ? [] : hostsWithData.map(([name]) => name)
  const refused = hosts.flatMap(([name, host]) => {
    if (host.formed !== undefined && host.formed.clusterId !== bootstrap.clusterId)
      return otherCluster(
        name,
        `this host has a record of the cluster with ID ${host.formed.clusterId}`,
        bootstrap.clusterId,
      )
    // The running member may differ from the record, because its data may come from another cluster's snapshot.
    const runningClusterId = host.etcd?.clusterId
    if (runningClusterId !== undefined && runningClusterId !== bootstrap.clusterId)
      return otherCluster(
        name,
        `the running member belongs to the cluster with ID ${runningClusterId}`,
        bootstrap.clusterId,
      )
    // Skip a member that another tool runs (`found`), or that this run has given back to that tool (`isReturned`). Its
    // data is where that tool keeps it.
    if (host.found !== undefined || host.isReturned === true) return []
    const hostCluster = clusterOn(cluster, name)
    if (name === joins && isBareMountPoint(hostCluster, host)) return notMounted(cluster, name, host)
    // A joining node needs no data. The exception is the second of two nodes once it is a voter, because the first one
    // then has no quorum without it.
    if (name === joins && lacksData(hostCluster, host) && isSecondVoter(cluster, hostsWithData))
      return missingDataError(cluster, name, host, { observed, local })
    // `member add` moves any old data of the joining node aside, so the owner of that data does not matter.
    if (name === joins) return checkForeignData(cluster, name, host, bootstrap.clusterId)
    const owner = otherDataOwner(hostCluster, host)
    if (owner !== undefined) {
      // The data belongs to another Unix account than the inventory names. If the IDs in its WAL (`logIds`) are those
      // of another cluster, report that: never change such data, nor advise to run etcd as its owner.
      const foreign = host.logIds === undefined ? [] : checkForeignData(cluster, name, host, bootstrap.clusterId)
      if (foreign.length > 0) return foreign
      // The member runs as that account, or its unit names it. So it is the inventory that was changed.
      if (owner.isInUse) return otherAccount(hostCluster, name, owner)
    }
    if (!lacksData(hostCluster, host)) return []
    return missingDataProblems(cluster, name, host, observed, { waiting, recorded: bootstrap.members, joins, local })
  })
  if (refused.length > 0) return { refused }
  return { formation: { kind: 'formed', token: bootstrap.token, clusterId: bootstrap.clusterId } }
}

/**
 * Whether the second of two nodes is already a voter. That is so if the first member waits for peers, because beside a
 * learner it would elect itself.
 */
function isSecondVoter({ nodes, version }: Cluster, others: readonly (readonly [NodeName, ReachedHost])[]): boolean {
  return nodes.length === 2 && atLeast(version, '3.4.0') && others.some(([, hostState]) => waitsForPeers(hostState))
}

/**
 * Explains why a host has no data. If etcd does not list the node, the host never had any. If etcd lists it without a
 * name, the member has never started. Otherwise the data is lost.
 */
function missingDataProblems(
  cluster: Cluster,
  name: NodeName,
  host: ReachedHost,
  observed: ObservedState,
  { waiting, recorded, joins, local }: { waiting: readonly NodeName[]; recorded: Recorded['members'] } & Joining,
): Problem[] {
  // Adding a node that has a member already replaces that member. If the member `name` lacks its data too, each of the
  // two replacements would be refused because of the other. `isObstacle` makes the error advise removing `name`
  // instead.
  const replacesMember =
    joins !== undefined && !['absent', 'joining'].includes(stateOfMember(cluster, joins, observed).kind)
  const isObstacle = replacesMember && unfinishedOperation(observed, local) === undefined
  const missingDataRefusal = missingDataError(cluster, name, host, { observed, waiting, isObstacle, local })
  const node = cluster.nodes.find((each) => each.name === name)
  const members = memberList(observed)
  if (node === undefined) return missingDataRefusal
  if (members === undefined)
    return isNoMemberYet(cluster, node, recorded, observed) ? noMemberYet(name) : missingDataRefusal
  // A mistyped address leads to another host, while the member may be healthy at the address that etcd knows.
  const misplaced = nodeMembershipProblems(cluster, node, observed)
  if (misplaced.length > 0) return misplaced
  const entry = memberOfNode(cluster, name, observed)
  if (entry === undefined) return []
  return entry.name === '' ? unfinishedJoin(name, entry) : missingDataRefusal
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
function hasNeverStarted(name: NodeName, observed: ObservedState): boolean {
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

/** If no cluster is recorded, this is the first bootstrap, or an interrupted one, which keeps its token. */
function bootstrapOrResume(
  cluster: Cluster,
  observed: ObservedState,
  freshToken: string,
): { formation: BootstrapState } | { refused: Problem[] } {
  const hosts = reachedHosts(observed)
  const hasData = ([name, host]: [NodeName, ReachedHost]): boolean => hasMemberData(clusterOn(cluster, name), host)
  const withData = hosts.filter(hasData)
  const tokensByHost = (withData.length > 0 ? withData : hosts).map(([name, host]) => ({
    name,
    token: tokenOn(cluster, host),
  }))
  // Data without our token, or with several tokens, does not come from one interrupted bootstrap of this cluster.
  const foreign = withData.length === 0 ? [] : tokensByHost.filter(({ token }) => token === undefined)
  if (foreign.length > 0) return { refused: foreign.flatMap(({ name }) => unmanagedDataRefusal(cluster, name)) }
  const tokens = new Set(tokensByHost.map(({ token }) => token).filter((token) => token !== undefined))
  if (withData.length > 0 && tokens.size > 1)
    return { refused: tokensByHost.flatMap(({ name }) => unmanagedDataRefusal(cluster, name)) }
  // Once a member has been ready, the cluster may have taken writes, so a member without data has lost it.
  const hasServed = hosts.some(([, host]) => host.files.has(layoutOf(cluster).wasReady))
  if (hasServed) {
    const hostsWithLostData = hosts.filter((each) => !hasData(each) && !hasNeverStarted(each[0], observed))
    if (hostsWithLostData.length > 0)
      return {
        refused: hostsWithLostData.flatMap(([name, host]) => missingDataError(cluster, name, host, { observed })),
      }
  }
  const bare = hosts.filter(([name, host]) => isBareMountPoint(clusterOn(cluster, name), host))
  if (bare.length > 0) return { refused: bare.flatMap(([name, host]) => notMounted(cluster, name, host)) }
  const [token = freshToken] = tokens
  return { formation: { kind: 'bootstrap', token } }
}

/** Whether the data directory is empty while the file system that /etc/fstab lists for it is not mounted. */
function isBareMountPoint(hostCluster: HostCluster, host: ReachedHost): boolean {
  return !hasMemberData(hostCluster, host) && unmounted(hostCluster, host).length > 0
}

/** The token that an interrupted bootstrap of this cluster has written to the host. */
function tokenOn(cluster: Cluster, host: ReachedHost): string | undefined {
  if (ownershipOf(cluster, host, 'settings').kind !== 'ours') return undefined
  return clusterTokenOn(cluster, host)
}

function otherCluster(host: NodeName, finding: string, expected: string): Problem[] {
  return refusalOn(host, {
    code: 'other-cluster',
    message: `${finding}, but this cluster has ID ${expected}`,
    tried: 'compare the cluster IDs recorded on hosts and in pki/ with the running members',
    next: [
      'use the inventory and the pki/ directory that belong to these hosts',
      'if the data of another cluster was restored on this host by mistake: restore the data of this member instead',
    ],
  })
}

function unmanagedDataRefusal(cluster: Cluster, name: NodeName): Problem[] {
  const { data } = clusterOn(cluster, name).paths
  return refusalOn(name, {
    code: 'foreign-data',
    message: `${data} holds the data of a member that etcd-deploy did not create`,
    tried: `look into ${data}`,
    next: [
      `if it belongs to another cluster: set ${pathKey(cluster, name, 'data')} to another directory, or use another host`,
      adoptAdvice,
    ],
  })
}
