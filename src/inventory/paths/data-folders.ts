import type { Cluster, NodeName } from '../model.ts'
import { clusterOn } from './cluster-on.ts'

/** Returns the different directories of these nodes. `all` also has those of their write-ahead logs. */
export function dataFolders(cluster: Cluster, names: readonly NodeName[]): { data: string[]; all: string[] } {
  const each = names.map((name) => clusterOn(cluster, name).paths)
  return {
    data: [...new Set(each.map(({ data }) => data))],
    all: [...new Set(each.flatMap(({ data, wal }) => (wal === undefined ? [data] : [data, wal])))],
  }
}
