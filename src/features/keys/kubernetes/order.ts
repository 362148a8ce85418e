import type { Item } from './items.ts'
import { crdResource, isDefaultAccount } from './layout.ts'
import type { Reference } from './stored.ts'

/** Objects that are written together, after a pause of `pauseS` seconds in which Kubernetes' controllers catch up. */
export interface Layer<T> {
  items: T[]
  pauseS: number
}

/**
 * Orders the writes of a restore so that Kubernetes does not delete the restored objects again. An object is either
 * missing, or still exists with a `deletionTimestamp` that the restore removes (`isMarkedNow`). The order is:
 * 1. Marked namespaces and CRDs, and missing CRDs. They are "containers": deleting one deletes all objects in it.
 * 2. The other marked objects. A restored controller would otherwise finish their deletion, and delete the resources
 *    that they manage.
 * 3. The rest, owners first.
 */
export function writingOrder<T extends Item>(items: readonly T[], isMarkedNow: (item: T) => boolean): Layer<T>[] {
  const terminatingNamespaces = new Set(
    items.filter((item) => item.resource === 'namespaces' && isMarkedNow(item)).map(({ name }) => name),
  )
  const missingUids = new Set(items.filter((item) => !isMarkedNow(item)).map(({ object }) => object?.uid ?? ''))
  const {
    accounts = [],
    containers = [],
    marked = [],
    rest = [],
  } = Object.groupBy(items, (item) => {
    const { resource, namespace = '', object } = item
    const isContainer = resource === 'namespaces' || resource === crdResource
    if (isMarkedNow(item)) {
      if (isContainer) return 'containers'
      // Write a volume after its missing claim, or Kubernetes would release the volume again.
      return object?.claimUid && missingUids.has(object.claimUid) ? 'rest' : 'marked'
    }
    if (object?.owners.length !== 0) return 'rest'
    // Write the ServiceAccount `default` before its namespace is active again, or Kubernetes would create a new one.
    if (isDefaultAccount(item) && terminatingNamespaces.has(namespace)) return 'accounts'
    // CRDs come first: the garbage collector treats an owner as missing until kube-apiserver serves its kind.
    return resource === crdResource ? 'containers' : 'rest'
  })
  const layers = [
    ...(marked.length === 0 ? [] : [marked.toSorted((a, b) => Number(isWorkload(a)) - Number(isWorkload(b)))]),
    ...layersOf(rest),
  ].map((layer, index, all) => ({ items: layer, pauseS: Number(needsPause(all[index - 1] ?? [], layer)) }))
  if (containers.length === 0) return layers
  // Pause after the containers. The namespace controller needs longer: it checks a namespace's mark only when it begins
  // a pass over the content, so its current pass must end first.
  if (layers[0] !== undefined) layers[0].pauseS = terminatingNamespaces.size > 0 ? 3 : 1
  return [{ items: [...accounts, ...containers], pauseS: 0 }, ...layers]
}

/** True for the kinds that start Pods. */
export function isWorkload({ resource }: Item): boolean {
  return ['cronjobs', 'daemonsets', 'deployments', 'statefulsets', 'replicasets', 'jobs', 'pods'].includes(resource)
}

/**
 * Sorts objects into layers, which are written one after the other. Each object comes after its owners, because the
 * garbage collector deletes it otherwise.
 */
export function layersOf<T extends Item>(items: readonly T[]): T[][] {
  const find = ownerFinder(items)
  const dependents = new Map<T, T[]>(items.map((item) => [item, []]))
  const unplacedOwners = new Map<T, number>()
  for (const item of items) {
    const owners = (item.object?.owners ?? []).flatMap((owner) => find(item, owner))
    unplacedOwners.set(item, owners.length)
    for (const owner of owners) dependents.get(owner)?.push(item)
  }
  const isOwner = (item: T): boolean => dependents.get(item)?.length !== 0
  // Objects of one level form a layer. An object starts at the level of its phase, and moves up until it is above its
  // owners. Phases are `items.length` levels apart, so that even the longest chain of owners fits into one phase.
  const levels = new Map(items.map((item) => [item, phaseOf(item, isOwner(item)) * items.length]))
  const placed = new Set<T>()
  const assignLevels = (queue: T[]): void => {
    for (const owner of queue) {
      placed.add(owner)
      for (const item of dependents.get(owner) ?? []) {
        if (placed.has(item)) continue
        levels.set(item, Math.max(levels.get(item) ?? 0, (levels.get(owner) ?? 0) + 1))
        unplacedOwners.set(item, (unplacedOwners.get(item) ?? 0) - 1)
        if (unplacedOwners.get(item) === 0) queue.push(item)
      }
    }
  }
  assignLevels(items.filter((item) => unplacedOwners.get(item) === 0))
  // The owners that are still unplaced are in or below a cycle, which has no right order. Begin with any of them.
  for (const item of items) if (!placed.has(item) && isOwner(item)) assignLevels([item])
  return [...Map.groupBy(items, (item) => levels.get(item) ?? 0)]
    .toSorted(([a], [b]) => a - b)
    .map(([, layer]) => layer.toSorted((a, b) => rankOf(a, isOwner(a)) - rankOf(b, isOwner(b))))
}

/**
 * Two layers of owned objects need a pause between them. If the garbage collector sees an object before its owner, it
 * examines that owner, and deletes it if its cache still lists the owner's own owner as deleted.
 */
function needsPause(earlier: readonly Item[], later: readonly Item[]): boolean {
  return [earlier, later].every((layer) => layer.some(({ object }) => object?.owners.length !== 0))
}

/** Returns a function that finds an owner by its UID. Encrypted owners are matched by name, so several may be found. */
export function ownerFinder<T extends Item>(items: readonly T[]): (of: Item, owner: Reference) => T[] {
  const byUidOrName = Map.groupBy(items, ({ object, namespace = '', name }) => object?.uid ?? `${namespace}/${name}`)
  return ({ namespace = '' }, { uid, kind, name }) => {
    // A resource is named by the plural of its kind, which changes at most the last letter: Policy, policies.
    const fits = ({ resource }: T): boolean => resource.includes(kind.toLowerCase().slice(0, -1))
    return (
      byUidOrName.get(uid) ??
      [...new Set([namespace, ''])].flatMap((each) => byUidOrName.get(`${each}/${name}`) ?? []).filter(fits)
    )
  }
}

/**
 * Returns when an object is written at the earliest. Lower phases come first, and the numbers mean nothing else.
 * `object` is undefined if the value is encrypted.
 */
function phaseOf({ resource, object }: Item, isOwner: boolean): number {
  // Restore namespaces late. kube-apiserver creates nothing in a missing namespace, so no controller can replace an
  // object that is not restored yet, such as the ServiceAccount `default`, a claim or a generated password.
  if (resource === 'namespaces') return isOwner ? 2 : 5
  // Kubernetes releases a volume whose claim is missing, and may delete its data.
  if (resource === 'persistentvolumes' || resource === 'ipaddresses') return 4
  if (object !== undefined) return 0
  // An encrypted owner may itself belong to another encrypted object, but hardly to a Secret or a ConfigMap.
  return isOwner || (resource !== 'secrets' && resource !== 'configmaps') ? 1 : 3
}

const workloads = new Set(['cronjobs', 'daemonsets', 'deployments', 'statefulsets', 'services/specs'])
const usuallyOwned = ['replicasets', 'jobs', 'pods', 'configmaps', 'secrets']

/**
 * Returns an object's position within its layer. Objects that controllers need come first. Owners come late, so that
 * they tend to share a transaction with their dependents.
 */
function rankOf({ resource, object }: Item, isOwner: boolean): number {
  if (resource === crdResource || resource === 'serviceaccounts') return 0
  const isCustom = resource.includes('.')
  if (object !== undefined) return isOwner || isCustom || workloads.has(resource) ? 2 : 1
  // The object is encrypted, so its owners are unknown. Guess the order from the kinds that usually own each other.
  if (isCustom) return isOwner ? 2 : 1
  return workloads.has(resource) ? 3 : 5 + usuallyOwned.indexOf(resource)
}
