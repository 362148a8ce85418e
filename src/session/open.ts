import { DeployError, exitCode } from '#base/errors.ts'
import type { Connection } from '#host/host.ts'
import { narrowed } from '#inventory/find-node.ts'
import type { Cluster, NodeName, SshTarget } from '#inventory/model.ts'
import { closeAll, connectToLiving, type Connecting } from './connect.ts'
import { openLocalCluster, type LocalCluster } from './load-cluster.ts'
import { fetchSharedState, Reopen } from './sharing.ts'

/**
 * Lets a command change which hosts it connects to, and how long it waits for them. The functions are called again if a
 * newer shared state restarts `openCluster`.
 */
export interface ConnectOverrides {
  /** Returns the cluster to work on, instead of that of the inventory. */
  adapt?: (local: LocalCluster) => Promise<Cluster>
  /**
   * Returns the hosts that the user has declared dead. The command begins without them, and must await
   * `OpenedCluster.connected` before it decides anything.
   */
  dead?: (local: LocalCluster) => Promise<readonly NodeName[]>
  /**
   * Gives every host only 5 s to connect, as if it were declared dead. Without shared state, the command even starts 1
   * s after the first host has connected, and must await `OpenedCluster.connected`.
   */
  isImpatient?: boolean
  /**
   * Returns all SSH addresses of nodes that may have other addresses than in the inventory, the preferred one first. It
   * may include nodes that are no longer in the inventory.
   */
  reachAlso?: (local: LocalCluster) => Promise<ReadonlyMap<NodeName, readonly SshTarget[]>>
}

interface OpenOptions extends ConnectOverrides {
  /** The value of `--on`. */
  on?: string | undefined
  /** Connects only to the hosts of `--on`. */
  reachesOnlyNamed?: true
  beforeConnecting?(cluster: Cluster): void
  /** Receives the connections each time that they are opened. The caller must close the last ones. */
  onConnections(connections: Map<string, Connection>): void
}

/** The cluster that a command works on, with the connections to its hosts and the nodes of `--on`. */
export interface OpenedCluster extends LocalCluster {
  connections: Map<string, Connection>
  /** Resolves once every connection attempt has ended, also those to hosts that the command does not wait for. */
  connected: Promise<void>
  connecting: Connecting
  on: ReadonlySet<string> | undefined
}

/**
 * Chooses the cluster to work on, connects to its hosts, and calls `work`. Every command reaches its hosts through
 * this. `work` may fetch the shared state, the copy of `pki/` and the inventory on the hosts. If that describes another
 * cluster, it throws `Reopen`, and everything starts again.
 */
export async function openCluster<T>(
  inventoryCluster: Cluster,
  baseConnecting: Connecting,
  opening: OpenOptions,
  work: (opened: OpenedCluster) => Promise<T>,
): Promise<T> {
  const { adapt, dead, reachAlso } = opening
  const loaded = await openLocalCluster(inventoryCluster, baseConnecting.command, baseConnecting.reveal)
  const local = { ...loaded, cluster: (await adapt?.(loaded)) ?? loaded.cluster }
  const { cluster } = local
  let selectedNodes: OpenedCluster['on']
  let sshAddresses: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined
  let deferredUsageError: DeployError | undefined
  const connecting: Connecting = { ...baseConnecting, isImpatient: opening.isImpatient }
  try {
    selectedNodes = narrowed(cluster, opening.on)
    opening.beforeConnecting?.(cluster)
    connecting.dead = await dead?.(local)
    sshAddresses = await reachAlso?.(local)
  } catch (error) {
    if (cluster.state === undefined || !(error instanceof DeployError) || error.exitCode !== exitCode.usage) throw error
    // The command line may name a node that only a newer shared state has. Fetch that state before the error is
    // reported.
    deferredUsageError = error
  }
  const nodes = cluster.nodes.filter(
    ({ name }) => opening.reachesOnlyNamed !== true || selectedNodes?.has(name) !== false,
  )
  const { connections, all: allAttempts } = await connectToLiving({ ...cluster, nodes }, sshAddresses, connecting)
  opening.onConnections(connections)
  try {
    if (deferredUsageError === undefined)
      return await work({ ...local, connections, connected: allAttempts, connecting, on: selectedNodes })
    await fetchSharedState({ ...baseConnecting, ...local, connections }, baseConnecting.command)
    throw deferredUsageError
  } catch (error) {
    if (!(error instanceof Reopen)) throw error
    await allAttempts
    closeAll(connections)
    // `written` is the cluster as the inventory file describes it now.
    return openCluster(error.written, baseConnecting, opening, work)
  }
}

/** Opens the cluster for a command that stores nothing: fetches the newest state, calls `work`, and disconnects. */
export async function withFetched<T>(
  inventoryCluster: Cluster,
  connecting: Connecting,
  work: (opened: OpenedCluster) => Promise<T>,
  opening: Partial<OpenOptions> = {},
): Promise<T> {
  let open: OpenedCluster['connections'] = new Map()
  const onConnections = (connections: OpenedCluster['connections']): void => void (open = connections)
  try {
    return await openCluster(inventoryCluster, connecting, { ...opening, onConnections }, async (opened) => {
      await fetchSharedState({ ...connecting, ...opened }, connecting.command)
      return work(opened)
    })
  } finally {
    closeAll(open)
  }
}
