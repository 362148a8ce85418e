import { loadInventory } from '../inventory/load.ts'
import type { Cluster, RevealSecret } from '../inventory/model.ts'
import { openState, type StoredState } from '../state/state.ts'

/** What the controller has of a cluster before it connects to a host. */
export interface LocalCluster {
  cluster: Cluster
  state: StoredState
}

/** Every kind of session begins here: it reads the inventory, and opens the state that is stored for its cluster. */
export async function loadCluster(
  path: string | undefined,
  reveal: RevealSecret,
  { connects } = { connects: true },
): Promise<LocalCluster> {
  const cluster = await loadInventory(path, { connects })
  return { cluster, state: openState(cluster, reveal) }
}
