import { suggest, words } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { ownPathKey, pathKey } from '#inventory/paths/path-key.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { pathsInUse, type PathsInUse } from '#observe/foreign/ownership.ts'
import { hasQuorum, voters } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'

type DataPaths = Pick<PathsInUse, 'data' | 'wal'>

/**
 * Refuses if members have their data elsewhere than the inventory says, because `paths` was edited after they were set
 * up. `among` limits the check to these hosts. Hosts with the same mismatch share one refusal.
 */
export function checkDataPaths(cluster: Cluster, observed: ObservedState, among?: ReadonlySet<NodeName>): Problem[] {
  const mismatches = reachedHosts(observed).flatMap(([host, hostState]) => {
    const hostCluster = clusterOn(cluster, host)
    const currentPaths = among?.has(host) === false ? undefined : otherPaths(hostCluster, hostState)
    return currentPaths === undefined
      ? []
      : [{ host, now: currentPaths, desired: hostCluster.paths, runs: hostState.process !== undefined }]
  })
  const alike = Map.groupBy(mismatches, ({ now: currentPaths, desired }) =>
    [currentPaths, desired].map(({ data, wal = '' }) => `${data}\n${wal}`).join('\n'),
  )
  return [...alike.values()].flatMap((same) => {
    const [first] = same
    if (first === undefined) return []
    const hosts = same.map(({ host }) => host)
    const variesByNode = alike.size > 1 || haveOwnPaths(cluster)
    return wrongPathRefusal(cluster, hosts, first.now, { runs: same.some(({ runs }) => runs), observed, variesByNode })
  })
}

/** Like `checkDataPaths`, for a command that removes the member of one host, and would look for its data in vain. */
export function checkDataPathsOn(cluster: Cluster, host: NodeName, hostState: ReachedHost): Problem[] {
  const currentPaths = otherPaths(clusterOn(cluster, host), hostState)
  if (currentPaths === undefined) return []
  const runs = hostState.process !== undefined
  return wrongPathRefusal(cluster, [host], currentPaths, { runs, variesByNode: haveOwnPaths(cluster) })
}

function haveOwnPaths({ nodes }: Cluster): boolean {
  return nodes.some(({ paths }) => paths !== undefined)
}

/** Returns the paths that the member uses, if they differ from the inventory. Returns undefined if they are unknown. */
function otherPaths(cluster: HostCluster, hostState: ReachedHost): DataPaths | undefined {
  const inUse = pathsInUse(cluster, hostState)
  const { data, wal } = cluster.paths
  if (inUse === undefined || (inUse.data === data && inUse.wal === wal)) return undefined
  // The data of a stopped member may have been moved already.
  return hostState.process === undefined && hasCompleteData(cluster, hostState) ? undefined : inUse
}

/**
 * Builds the refusal. With `variesByNode`, other nodes have other directories, so the advice is for these hosts only.
 * Without `observed`, the advice does not offer to move the data.
 */
function wrongPathRefusal(
  cluster: Cluster,
  hosts: readonly NodeName[],
  currentPaths: DataPaths,
  { runs, observed, variesByNode }: { runs: boolean; observed?: ObservedState; variesByNode: boolean },
): Problem[] {
  const { service } = cluster
  const { data, wal } = clusterOn(cluster, hosts[0] ?? '').paths
  const isDataDirectory = currentPaths.data !== data
  const [key, actual, desired] = isDataDirectory
    ? (['data', currentPaths.data, data] as const)
    : (['wal', currentPaths.wal, wal] as const)
  // `paths` can be set for the cluster or for a node. If the path varies by node, advise editing the keys of these
  // nodes, so that the edit affects no others.
  const keysInEffect = [...new Set(hosts.map((host) => pathKey(cluster, host, key)))].join(' and ')
  const keysToEdit = variesByNode ? hosts.map((host) => ownPathKey(host, key)).join(' and ') : keysInEffect
  const who = runs ? 'the running members have' : 'the members have'
  const what = isDataDirectory ? 'data' : 'write-ahead log'
  const says = desired === undefined ? `no longer sets ${keysToEdit}` : `sets ${keysInEffect} to ${desired}`
  const undoEditAdvice =
    actual === undefined
      ? `remove ${keysInEffect} from the inventory again`
      : `restore ${keysToEdit} in the inventory: '${actual}'`
  // The shell command moves the data only if the member is stopped.
  const line = `[ "$(systemctl show -p MainPID ${service.name})" = MainPID=0 ] && ${moveCommands(currentPaths, { data, wal }).join(' && ')}`
  return refusalOn(hosts.join(', '), {
    code: 'data-path-changed',
    message: `${who} their ${what} in ${actual ?? `${currentPaths.data}/member/wal`}, but the inventory ${says}`,
    tried: `read the settings of ${service.name}.service`,
    next: [undoEditAdvice, ...(observed === undefined ? [] : moveSteps(cluster, observed, hosts, line))],
  })
}

/**
 * Advises how to move the data with the shell command `line`. It has paths that these hosts have reported, which are
 * untrusted, so it must run only on these hosts.
 */
function moveSteps(cluster: Cluster, observed: ObservedState, hosts: readonly NodeName[], line: string): string[] {
  const running = hosts.filter((host) => reached(observed, host)?.process !== undefined)
  const allVoters = voters(cluster, observed)
  const serves = hasQuorum(cluster, observed)
  // The cluster keeps serving if no member must be stopped, or if the quorum can spare one at a time.
  if (serves && (running.length === 0 || quorumOf(allVoters.length) < allVoters.length)) {
    const inOrder = [...hosts.filter((host) => !running.includes(host)), ...running]
    const unhealthyOthers = allVoters.filter(({ name, health }) => health !== 'healthy' && !hosts.includes(name))
    const mustWait = running.length > 0 && allVoters.length - unhealthyOthers.length - 1 < quorumOf(allVoters.length)
    const afterRepair = mustWait ? `, after the repair of ${unhealthyOthers.map(({ name }) => name).join(' and ')}` : ''
    return [
      `or move the data${hosts.length > 1 ? ' of one host after the other' : ''} while the cluster serves${afterRepair}:`,
      ...inOrder.flatMap((host) => [
        ...(running.includes(host) ? [`  ${suggest`stop --on ${host}`}`] : []),
        `  ${suggest`exec --sudo --on ${host} -- sh -c ${line}`}`,
        `  ${suggest`up --on ${host}`}`,
      ]),
    ]
  }
  const onOption = (names: readonly NodeName[]) => names.length < cluster.nodes.length && words`--on ${names.join(',')}`
  return [
    `or move the data${serves ? '; the cluster is too small to serve meanwhile' : ''}:`,
    ...(running.length === 0 ? [] : [`  ${suggest`stop ${onOption(running)} --allow-downtime`}`]),
    `  ${suggest`exec --sudo ${onOption(hosts)} -- sh -c ${line}`}`,
    `  ${suggest`up`}`,
  ]
}

/** Shell commands that move the data; none overwrites a file. */
function moveCommands(from: DataPaths, to: DataPaths): string[] {
  const move = (source: string, target: string): string[] =>
    source === target
      ? []
      : [`mkdir -p ${target.replace(/\/[^/]*$/, '')}`, `[ ! -e ${target} ]`, `mv -T ${source} ${target}`]
  const log = ({ data, wal }: DataPaths): string => (wal === undefined ? `${data}/member/wal` : `${wal}/member`)
  return [
    ...move(`${from.data}/member`, `${to.data}/member`),
    // A log inside the data directory has just moved along with it.
    ...move(log(from.wal === undefined ? { ...from, data: to.data } : from), log(to)),
  ]
}
