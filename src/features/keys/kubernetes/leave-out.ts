import type { Reason } from '../restore/left-out.ts'
import type { Item } from './items.ts'
import { definitions } from './layout.ts'
import { ownerFinder } from './order.ts'
import type { Reference } from './stored.ts'

/**
 * Finds the objects whose old state would only mislead their controllers. `present`: those that exist.
 */
export function createdAgain<T extends Item>(items: readonly T[], present: readonly Item[]): T[] {
  const services = [...items, ...present].filter(({ object }) => object?.hasSelector)
  const selecting = new Set(services.map(({ namespace, name }) => `${namespace}/${name}`))
  return items.filter(({ resource, namespace, name, object }) => {
    if (resource === 'pods' || resource === 'endpointslices') return object !== undefined && object.owners.length > 0
    return resource === 'services/endpoints'
      ? selecting.has(`${namespace}/${name}`)
      : resource === 'configmaps' && name === 'kube-root-ca.crt'
  })
}

/**
 * kube-apiserver creates the IPAddress as soon as it sees a Service without one. If it saw the IPAddress first, it
 * would delete it as leaked, and another Service could get the address.
 */
export function addressesOfServices<T extends Item>(items: readonly T[]): T[] {
  const allocated = new Set(items.flatMap(({ object }) => object?.allocated ?? []))
  return items.filter(({ resource, name }) => resource === 'ipaddresses' && allocated.has(name))
}

/**
 * Finds the objects that never need a write. The kubelet stops a marked Pod for good, and its owner replaces it.
 * kube-apiserver registers the API of a restored CRD itself.
 */
export function replacedAnyway<T extends Item>(items: readonly T[], isMarkedNow: (item: T) => boolean): T[] {
  const hasDefinitions = items.some(({ resource }) => resource === definitions)
  return items.filter((item) =>
    item.resource === 'pods'
      ? isMarkedNow(item) && Boolean(item.object?.owners.length)
      : hasDefinitions && item.object?.isAutomatic === true,
  )
}

/**
 * Adds to `reasons` the objects that the garbage collector would delete, because all their owners are left out or were
 * replaced. Returns the owners of which nothing is known. `items`: the owners first.
 */
export function leaveOutOrphans<T extends Item>(
  items: readonly T[],
  present: readonly Item[],
  reasons: Map<T, Reason>,
): Reference[] {
  const [restored, existing] = [ownerFinder(items), ownerFinder(present)]
  const names = new Set(present.map(({ namespace = '', object }) => `${object?.kind}/${namespace}/${object?.name}`))
  const unknown = new Map<string, Reference>()
  for (const item of items.filter((each) => !reasons.has(each))) {
    const isGone = (owner: Reference): boolean => {
      if (existing(item, owner).length > 0) return false
      const found = restored(item, owner)
      // An owner is in the same namespace, or in none.
      const hasSuccessor = [item.namespace ?? '', ''].some((each) => names.has(`${owner.kind}/${each}/${owner.name}`))
      if (found.length > 0 || hasSuccessor) return found.every((each) => reasons.has(each))
      unknown.set(owner.uid, owner)
      return false
    }
    const owners = item.object?.owners ?? []
    if (owners.length === 0 || !owners.every(isGone)) continue
    const isReplaced = owners.some((owner) => owner.kind !== 'Pod' && restored(item, owner).length === 0)
    reasons.set(item, isReplaced ? 'disowned' : 'orphaned')
  }
  return [...unknown.values()]
}
