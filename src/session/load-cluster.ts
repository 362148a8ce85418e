import type { Emit } from '#engine/events.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { openState, type StoredState } from '#state/state.ts'
import { setInventoryOf } from './secrets.ts'
import { loadSharer } from './sharing.ts'

/** What the controller has of a cluster before it connects to a host. */
export interface LocalCluster {
  cluster: Cluster
  state: StoredState
}

/**
 * Chooses the cluster to work on, and opens its stored state. Every kind of session begins here. With shared state, the
 * values that were last applied may replace those of an outdated inventory file. A command that fetches no state passes
 * `emit`, to get the warning about that.
 */
export async function openLocalCluster(
  inventoryCluster: Cluster,
  command: string | undefined,
  reveal: RevealSecret,
  emit?: Emit,
): Promise<LocalCluster> {
  const cluster =
    (await (await loadSharer(inventoryCluster))?.workingCluster(inventoryCluster, command, emit)) ?? inventoryCluster
  setInventoryOf(reveal, cluster)
  return withStoredState(cluster, reveal)
}

export function withStoredState(cluster: Cluster, reveal?: RevealSecret): LocalCluster {
  return { cluster, state: openState(cluster, reveal) }
}
