import type { Raw } from '#editing/answers.ts'
import { oldestRelease } from '#etcd/releases/named-releases.ts'
import type { InventoryProblem } from '#inventory/mistakes/describe.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory, inventoryRefusal } from '#inventory/resolve.ts'
import type { ExaminedInventory } from '#inventory/resolve.ts'

/**
 * Repairs the inventory that `adopt` has drafted from a running cluster: removes each value that the rules of an
 * inventory refuse, so that `status` and `snapshot save` work in any case. A later comparison with the running members
 * reports what is missing. Only values that the user has given can stay wrong.
 */
export function validInventory(draft: Raw, file: string): { raw: Raw; examined: ExaminedInventory } {
  const raw = structuredClone(draft)
  for (;;) {
    const examined = examineInventory(raw, { file, connects: false })
    if (examined.kind === 'right' || !examined.problems.some(({ path }) => remove(raw, path))) return { raw, examined }
  }
}

/** Works like `validInventory`, and throws if a value stays wrong. */
export function usableInventory(draft: Raw, file: string): { raw: Raw; cluster: Cluster } {
  const { raw, examined } = validInventory(draft, file)
  if (examined.kind === 'wrong') throw inventoryRefusal(file, examined.problems, () => undefined)
  return { raw, cluster: examined.cluster }
}

/** Removes or replaces the refused value at `path`, such as `nodes.node1.client.port`. Returns false if it cannot. */
function remove(raw: Raw, path: InventoryProblem['path']): boolean {
  const keys = path.map(String)
  const [top = '', node = '', key = ''] = keys
  // `version` is required, so a refused one is replaced.
  if (top === 'version' && raw['version'] !== oldestRelease) return Reflect.set(raw, 'version', oldestRelease)
  // `tls.ipAddresses: false` forbids IP addresses for nodes. Give up that key rather than the node.
  if (top === 'nodes' && keys.includes('address') && removeAt(raw, ['tls', 'ipAddresses'])) return true
  // If two members share a host or an address, drop the second node. The first is enough to reach the cluster.
  if (top === 'nodes' && ['address', 'ssh'].includes(key))
    return Object.keys(objectAt(raw, ['nodes'])).length > 1 && removeAt(raw, [top, node])
  // Drop the whole user or role. The password of root comes from the user, and stays.
  if (top === 'auth' && node !== 'root') return removeAt(raw, keys.slice(0, 3))
  if (!['nodes', 'settings', 'tls', 'service', 'paths'].includes(top)) return false
  // The rejected key may not exist, as when a rule compares two keys. Then remove its nearest parent, but never a whole
  // node, and no top-level key other than `settings`.
  const minDepth = top === 'nodes' ? 3 : top === 'settings' ? 1 : 2
  for (let length = keys.length; length >= minDepth; length--) if (removeAt(raw, keys.slice(0, length))) return true
  return false
}

function removeAt(raw: Raw, keys: readonly string[]): boolean {
  const parent = objectAt(raw, keys.slice(0, -1))
  const last = keys.at(-1) ?? ''
  if (!Object.hasOwn(parent, last)) return false
  if (Array.isArray(parent)) return parent.splice(Number(last), 1).length > 0
  return Reflect.deleteProperty(parent, last)
}

function objectAt(raw: Raw, keys: readonly string[]): object {
  const value = keys.reduce<unknown>((parent, key) => Reflect.get(Object(parent) as object, key), raw)
  return Object(value) as object
}
