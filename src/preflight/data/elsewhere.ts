import { suggest, words } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { ownPathKey, pathKey } from '#inventory/paths/path-key.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { pathsInUse, type PathsInUse } from '#observe/foreign/ownership.ts'
import { hasQuorum, voters } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'

type DataPaths = Pick<PathsInUse, 'data' | 'wal'>

/** Members whose data is not where the inventory says, because `paths` was edited after they were set up. */
export function checkDataPaths(cluster: Cluster, observed: ObservedState, among?: ReadonlySet<NodeName>): Problem[] {
  const found = reachedHosts(observed).flatMap(([host, on]) => {
    const own = clusterOn(cluster, host)
    const now = among?.has(host) === false ? undefined : otherPaths(own, on)
    return now === undefined ? [] : [{ host, now, desired: own.paths, runs: on.process !== undefined }]
  })
  const alike = Map.groupBy(found, ({ now, desired }) =>
    [now, desired].map(({ data, wal = '' }) => `${data}\n${wal}`).join('\n'),
  )
  return [...alike.values()].flatMap((same) => {
    const [first] = same
    if (first === undefined) return []
    const hosts = same.map(({ host }) => host)
    const differ = alike.size > 1 || haveOwnPaths(cluster)
    return elsewhere(cluster, hosts, first.now, { runs: same.some(({ runs }) => runs), observed, differ })
  })
}

/** The same for a command that removes the member of one host: it would neither find nor keep the data. */
export function checkDataPathsOn(cluster: Cluster, host: NodeName, on: ReachedHost): Problem[] {
  const now = otherPaths(clusterOn(cluster, host), on)
  if (now === undefined) return []
  const runs = on.process !== undefined
  return elsewhere(cluster, [host], now, { runs, differ: haveOwnPaths(cluster) })
}

function haveOwnPaths({ nodes }: Cluster): boolean {
  return nodes.some(({ paths }) => paths !== undefined)
}

/** Returns undefined if the data is where the inventory says, or if the paths in use are unknown. */
function otherPaths(cluster: HostCluster, on: ReachedHost): DataPaths | undefined {
  const inUse = pathsInUse(cluster, on)
  const { data, wal } = cluster.paths
  if (inUse === undefined || (inUse.data === data && inUse.wal === wal)) return undefined
  // The data of a stopped member may have been moved already.
  return on.process === undefined && hasWholeMember(cluster, on) ? undefined : inUse
}

/**
 * `differ`: other nodes have other directories, so the advice is for these hosts only. Without `observed`, it offers
 * no move.
 */
function elsewhere(
  cluster: Cluster,
  hosts: readonly NodeName[],
  now: DataPaths,
  { runs, observed, differ }: { runs: boolean; observed?: ObservedState; differ: boolean },
): Problem[] {
  const { service } = cluster
  const { data, wal } = clusterOn(cluster, hosts[0] ?? '').paths
  const isData = now.data !== data
  const [key, is, desired] = isData ? (['data', now.data, data] as const) : (['wal', now.wal, wal] as const)
  const keysNow = [...new Set(hosts.map((host) => pathKey(cluster, host, key)))].join(' and ')
  const ownKeys = differ ? hosts.map((host) => ownPathKey(host, key)).join(' and ') : keysNow
  const who = runs ? 'the running members have' : 'the members have'
  const what = isData ? 'data' : 'write-ahead log'
  const says = desired === undefined ? `no longer sets ${ownKeys}` : `sets ${keysNow} to ${desired}`
  const restore =
    is === undefined ? `remove ${keysNow} from the inventory again` : `restore ${ownKeys} in the inventory: '${is}'`
  const line = `[ "$(systemctl show -p MainPID ${service.name})" = MainPID=0 ] && ${moves(now, { data, wal }).join(' && ')}`
  return refusalOn(hosts.join(', '), {
    code: 'data-path-changed',
    message: `${who} their ${what} in ${is ?? `${now.data}/member/wal`}, but the inventory ${says}`,
    tried: `read the settings of ${service.name}.service`,
    next: [restore, ...(observed === undefined ? [] : moveSteps(cluster, observed, hosts, line))],
  })
}

/** `line` has paths that these hosts have reported. They are untrusted, so it must run only on these hosts. */
function moveSteps(cluster: Cluster, observed: ObservedState, hosts: readonly NodeName[], line: string): string[] {
  const running = hosts.filter((host) => reached(observed, host)?.process !== undefined)
  const all = voters(cluster, observed)
  const serves = hasQuorum(cluster, observed)
  if (serves && (running.length === 0 || quorumOf(all.length) < all.length)) {
    const inOrder = [...hosts.filter((host) => !running.includes(host)), ...running]
    const others = all.filter(({ name, health }) => health !== 'healthy' && !hosts.includes(name))
    const mustWait = running.length > 0 && all.length - others.length - 1 < quorumOf(all.length)
    const first = mustWait ? `, after the repair of ${others.map(({ name }) => name).join(' and ')}` : ''
    return [
      `or move the data${hosts.length > 1 ? ' of one host after the other' : ''} while the cluster serves${first}:`,
      ...inOrder.flatMap((host) => [
        ...(running.includes(host) ? [`  ${suggest`stop --on ${host}`}`] : []),
        `  ${suggest`exec --sudo --on ${host} -- sh -c ${line}`}`,
        `  ${suggest`up --on ${host}`}`,
      ]),
    ]
  }
  const only = (names: readonly NodeName[]) => names.length < cluster.nodes.length && words`--on ${names.join(',')}`
  return [
    `or move the data${serves ? '; the cluster is too small to serve meanwhile' : ''}:`,
    ...(running.length === 0 ? [] : [`  ${suggest`stop ${only(running)} --allow-downtime`}`]),
    `  ${suggest`exec --sudo ${only(hosts)} -- sh -c ${line}`}`,
    `  ${suggest`up`}`,
  ]
}

/** Shell commands that move the data; none overwrites a file. */
function moves(from: DataPaths, to: DataPaths): string[] {
  const move = (source: string, target: string): string[] =>
    source === target
      ? []
      : [`mkdir -p ${target.replace(/\/[^/]*$/, '')}`, `[ ! -e ${target} ]`, `mv -T ${source} ${target}`]
  const log = ({ data, wal }: DataPaths): string => (wal === undefined ? `${data}/member/wal` : `${wal}/member`)
  return [
    ...move(`${from.data}/member`, `${to.data}/member`),
    ...move(log(from.wal === undefined ? { ...from, data: to.data } : from), log(to)),
  ]
}
