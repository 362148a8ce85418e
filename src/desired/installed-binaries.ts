import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Whether the inventory uses binaries that are already installed on the host. They are never overwritten. */
export function areInstalled({ binaries }: Cluster, { architecture }: ReachedHost): boolean {
  if ('kind' in binaries) return binaries.kind === 'installed'
  return architecture !== undefined && binaries[architecture]?.kind === 'installed'
}
