import { DeployError, exitCode, combineErrors } from '#base/errors.ts'
import { readInventory } from '#inventory/load.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import type { InventoryEdit } from '#inventory/source/edit.ts'
import { withEdits } from '#inventory/source/with-edits.ts'

/** Returns the cluster that the edits would produce, even if code computes the values. Throws if it is invalid. */
export async function afterEdits(
  cluster: Cluster,
  editsOf: (inventory: unknown) => readonly InventoryEdit[],
  next: string,
): Promise<{ cluster: Cluster; edits: readonly InventoryEdit[] }> {
  const inventory = await declaredValues(cluster)
  const edits = editsOf(inventory)
  return { cluster: editedCluster(cluster.file, withEdits(inventory, edits), next), edits }
}

/**
 * Returns the inventory values from which the cluster was resolved. With shared state, they may be newer than those
 * that the inventory file exports.
 */
export async function declaredValues({ state, file }: Cluster): Promise<unknown> {
  return state?.declared ?? (await readInventory(file)).inventory
}

export function editedCluster(file: string, edited: unknown, next: string): Cluster {
  const examined = examineInventory(edited, { file, connects: false })
  if (examined.kind === 'right') return examined.cluster
  const problems = examined.problems.map(
    ({ path, reason }) =>
      new DeployError({
        message: `the edit would make the inventory invalid: ${pathText(path)}: ${reason}`,
        tried: 'check the edited inventory',
        next: `${next}; nothing was changed`,
        exitCode: exitCode.usage,
      }),
  )
  throw combineErrors(problems, `${problems.length} reasons why nothing was changed`)
}
