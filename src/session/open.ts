import { DeployError, exitCode } from '#base/errors.ts'
import type { Connection } from '#host/host.ts'
import { narrowed } from '#inventory/find-node.ts'
import type { Cluster, NodeName, SshTarget } from '#inventory/model.ts'
import { closeAll, connectToLiving, type Connecting } from './connect.ts'
import { clusterFor, type LocalCluster } from './load-cluster.ts'
import { fetchSharedState, Reopen } from './sharing.ts'

/**
 * Lets a command connect to other hosts than those of the inventory. Each function may be called again with newer
 * values.
 */
export interface Reaching {
  /** Returns the cluster to work on, instead of that of the inventory. */
  adapt?: (local: LocalCluster) => Promise<Cluster>
  /**
   * Returns the hosts that the user has declared dead. The command begins without them, and must await `connected`
   * before it decides anything.
   */
  dead?: (local: LocalCluster) => Promise<readonly NodeName[]>
  /** Waits for no host longer than for a dead one, and begins a second after the first login. See `dead`. */
  isImpatient?: boolean
  /**
   * Returns all SSH addresses of nodes that may have other addresses than in the inventory, the preferred one first. It
   * may include nodes that are no longer in the inventory.
   */
  reachAlso?: (local: LocalCluster) => Promise<ReadonlyMap<NodeName, readonly SshTarget[]>>
}

interface Opening extends Reaching {
  /** The value of `--on`. */
  on?: string | undefined
  /** Connects to no other hosts than those. */
  reachesOnlyNamed?: true
  beforeConnecting?(cluster: Cluster): void
  /** Gets the open connections. The caller closes the last ones. */
  onConnections(connections: Map<string, Connection>): void
}

export interface Opened extends LocalCluster {
  connections: Map<string, Connection>
  connected: Promise<void>
  connecting: Connecting
  on: ReadonlySet<string> | undefined
}

/**
 * Every command reaches its hosts through this: it chooses the values to work with, connects, and calls `work`. If
 * `work` then fetches a state with other values, all of that happens again.
 */
export async function openCluster<T>(
  written: Cluster,
  given: Connecting,
  opening: Opening,
  work: (opened: Opened) => Promise<T>,
): Promise<T> {
  const { adapt, dead, reachAlso } = opening
  const loaded = await clusterFor(written, given.command, given.reveal)
  const local = { ...loaded, cluster: (await adapt?.(loaded)) ?? loaded.cluster }
  const { cluster } = local
  let on: Opened['on']
  let places: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined
  let mistake: DeployError | undefined
  const connecting: Connecting = { ...given, isImpatient: opening.isImpatient }
  try {
    on = narrowed(cluster, opening.on)
    opening.beforeConnecting?.(cluster)
    connecting.dead = await dead?.(local)
    places = await reachAlso?.(local)
  } catch (error) {
    if (cluster.state === undefined || !(error instanceof DeployError) || error.exitCode !== exitCode.usage) throw error
    // The command line may name a node that only a newer state has.
    mistake = error
  }
  const nodes = cluster.nodes.filter(({ name }) => opening.reachesOnlyNamed !== true || on?.has(name) !== false)
  const { connections, all } = await connectToLiving({ ...cluster, nodes }, places, connecting)
  opening.onConnections(connections)
  try {
    if (mistake === undefined) return await work({ ...local, connections, connected: all, connecting, on })
    await fetchSharedState({ ...given, ...local, connections }, given.command)
    throw mistake
  } catch (error) {
    if (!(error instanceof Reopen)) throw error
    await all
    closeAll(connections)
    return openCluster(error.written, given, opening, work)
  }
}

/** Opens the cluster for a command that stores nothing: fetches the newest state, calls `work`, and disconnects. */
export async function withFetched<T>(
  written: Cluster,
  connecting: Connecting,
  work: (opened: Opened) => Promise<T>,
  opening: Partial<Opening> = {},
): Promise<T> {
  let open: Opened['connections'] = new Map()
  const onConnections = (connections: Opened['connections']): void => void (open = connections)
  try {
    return await openCluster(written, connecting, { ...opening, onConnections }, async (opened) => {
      await fetchSharedState({ ...connecting, ...opened }, connecting.command)
      return work(opened)
    })
  } finally {
    closeAll(open)
  }
}
