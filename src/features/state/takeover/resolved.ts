import type { Raw } from '#editing/answers.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory, inventoryRefusal } from '#inventory/resolve.ts'

/** Checks the values of an inventory that is no file yet. Relative paths start beside `file`. */
export function clusterFromValues(raw: Raw, file: string): Cluster {
  const examined = examineInventory(raw, { file, connects: false })
  if (examined.kind === 'wrong') throw inventoryRefusal(file, examined.problems, () => undefined)
  return examined.cluster
}
