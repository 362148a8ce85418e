import type { Reason } from '../restore/left-out.ts'
import type { Item } from './items.ts'
import { crdResource } from './layout.ts'
import { ownerFinder } from './order.ts'
import type { Reference } from './stored.ts'

/**
 * Finds the objects that Kubernetes recreates itself, and whose old state would only mislead their controllers.
 * `present` has the objects that exist now.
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
 * Finds the IPAddress objects of restored Services, which must not be restored. kube-apiserver creates one as soon as
 * it sees a Service without it. If it saw the IPAddress first, it would delete it as leaked, and another Service could
 * get the address.
 */
export function addressesOfServices<T extends Item>(items: readonly T[]): T[] {
  const allocated = new Set(items.flatMap(({ object }) => object?.allocated ?? []))
  return items.filter(({ resource, name }) => resource === 'ipaddresses' && allocated.has(name))
}

/**
 * Finds the objects that never need a write. The kubelet permanently stops a Pod that is marked for deletion, and the
 * Pod's owner replaces it. kube-apiserver creates the APIService of a restored CRD itself.
 */
export function replacedAnyway<T extends Item>(items: readonly T[], isMarkedNow: (item: T) => boolean): T[] {
  const hasDefinitions = items.some(({ resource }) => resource === crdResource)
  return items.filter((item) =>
    item.resource === 'pods'
      ? isMarkedNow(item) && Boolean(item.object?.owners.length)
      : hasDefinitions && item.object?.isAutomatic === true,
  )
}

/**
 * Adds to `reasons`, which has the writes that a restore leaves out, the objects that the garbage collector would
 * delete, because all their owners are left out or were replaced. Returns the owners of which nothing is known. In
 * `items`, owners must come first.
 */
export function leaveOutOrphans<T extends Item>(
  items: readonly T[],
  present: readonly Item[],
  reasons: Map<T, Reason>,
): Reference[] {
  const findRestored = ownerFinder(items)
  const findExisting = ownerFinder(present)
  const names = new Set(present.map(({ namespace = '', object }) => `${object?.kind}/${namespace}/${object?.name}`))
  const unknown = new Map<string, Reference>()
  for (const item of items.filter((each) => !reasons.has(each))) {
    const isOwnerLost = (owner: Reference): boolean => {
      if (findExisting(item, owner).length > 0) return false
      const restoredOwners = findRestored(item, owner)
      // A successor has the owner's kind and name, but another UID. It is in the same namespace, or in none.
      const hasSuccessor = [item.namespace ?? '', ''].some((each) => names.has(`${owner.kind}/${each}/${owner.name}`))
      if (restoredOwners.length > 0 || hasSuccessor) return restoredOwners.every((each) => reasons.has(each))
      unknown.set(owner.uid, owner)
      return false
    }
    const owners = item.object?.owners ?? []
    if (owners.length === 0 || !owners.every(isOwnerLost)) continue
    const isReplaced = owners.some((owner) => owner.kind !== 'Pod' && findRestored(item, owner).length === 0)
    reasons.set(item, isReplaced ? 'disowned' : 'orphaned')
  }
  return [...unknown.values()]
}
