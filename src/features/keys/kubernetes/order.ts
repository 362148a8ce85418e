import type { Item } from './items.ts'
import { definitions, isDefaultAccount } from './layout.ts'
import type { Reference } from './stored.ts'

/** Objects that are written together, after the clients have had `pauseS` seconds to catch up. */
export interface Layer<T> {
  items: T[]
  pauseS: number
}

/**
 * Orders the writes. `isMarkedNow` selects the objects whose deletion is cancelled. They come first, because a
 * controller that comes back would finish their deletion, and delete all that they stand for.
 */
export function writingOrder<T extends Item>(items: readonly T[], isMarkedNow: (item: T) => boolean): Layer<T>[] {
  const namespaces = new Set(
    items.filter((item) => item.resource === 'namespaces' && isMarkedNow(item)).map(({ name }) => name),
  )
  const missing = new Set(items.filter((item) => !isMarkedNow(item)).map(({ object }) => object?.uid ?? ''))
  const {
    accounts = [],
    containers = [],
    marked = [],
    rest = [],
  } = Object.groupBy(items, (item) => {
    const { resource, namespace = '', object } = item
    const isContainer = resource === 'namespaces' || resource === definitions
    if (isMarkedNow(item)) {
      if (isContainer) return 'containers'
      // A volume without its claim would be released again.
      return object?.claimUid && missing.has(object.claimUid) ? 'rest' : 'marked'
    }
    if (object?.owners.length !== 0) return 'rest'
    if (isDefaultAccount(item) && namespaces.has(namespace)) return 'accounts'
    // The garbage collector takes an owner for missing as long as kube-apiserver does not serve its kind.
    return resource === definitions ? 'containers' : 'rest'
  })
  const layers = [
    ...(marked.length === 0 ? [] : [marked.toSorted((a, b) => Number(isWorkload(a)) - Number(isWorkload(b)))]),
    ...layersOf(rest),
  ].map((layer, index, all) => ({ items: layer, pauseS: Number(needsPause(all[index - 1] ?? [], layer)) }))
  if (containers.length === 0) return layers
  // The controller of namespaces looks at the mark only at the beginning of each pass over the content.
  if (layers[0] !== undefined) layers[0].pauseS = namespaces.size > 0 ? 3 : 1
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
  const waiting = new Map<T, number>()
  for (const item of items) {
    const owners = (item.object?.owners ?? []).flatMap((owner) => find(item, owner))
    waiting.set(item, owners.length)
    for (const owner of owners) dependents.get(owner)?.push(item)
  }
  const isOwner = (item: T): boolean => dependents.get(item)?.length !== 0
  // Phases are `items.length` levels apart, so that even the longest chain of owners fits into one phase.
  const levels = new Map(items.map((item) => [item, phaseOf(item, isOwner(item)) * items.length]))
  const placed = new Set<T>()
  const place = (queue: T[]): void => {
    for (const owner of queue) {
      placed.add(owner)
      for (const item of dependents.get(owner) ?? []) {
        if (placed.has(item)) continue
        levels.set(item, Math.max(levels.get(item) ?? 0, (levels.get(owner) ?? 0) + 1))
        waiting.set(item, (waiting.get(item) ?? 0) - 1)
        if (waiting.get(item) === 0) queue.push(item)
      }
    }
  }
  place(items.filter((item) => waiting.get(item) === 0))
  // Objects that own each other have no right order.
  for (const item of items) if (!placed.has(item) && isOwner(item)) place([item])
  return [...Map.groupBy(items, (item) => levels.get(item) ?? 0)]
    .toSorted(([a], [b]) => a - b)
    .map(([, layer]) => layer.toSorted((a, b) => rankOf(a, isOwner(a)) - rankOf(b, isOwner(b))))
}

/**
 * The garbage collector remembers deleted owners. If it notices an object before its owner, it examines that owner, and
 * deletes it if it remembers the owner's own owner as deleted. So it needs time between two layers of owned objects.
 */
function needsPause(earlier: readonly Item[], later: readonly Item[]): boolean {
  return [earlier, later].every((layer) => layer.some(({ object }) => object?.owners.length !== 0))
}

/** Returns a function that finds an owner by its UID. Encrypted owners are matched by name, so several may be found. */
export function ownerFinder<T extends Item>(items: readonly T[]): (of: Item, owner: Reference) => T[] {
  const known = Map.groupBy(items, ({ object, namespace = '', name }) => object?.uid ?? `${namespace}/${name}`)
  return ({ namespace = '' }, { uid, kind, name }) => {
    // The plural of a kind changes at most its last letter.
    const fits = ({ resource }: T): boolean => resource.includes(kind.toLowerCase().slice(0, -1))
    return (
      known.get(uid) ?? [...new Set([namespace, ''])].flatMap((each) => known.get(`${each}/${name}`) ?? []).filter(fits)
    )
  }
}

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
  if (resource === definitions || resource === 'serviceaccounts') return 0
  const isCustom = resource.includes('.')
  if (object !== undefined) return isOwner || isCustom || workloads.has(resource) ? 2 : 1
  if (isCustom) return isOwner ? 2 : 1
  return workloads.has(resource) ? 3 : 5 + usuallyOwned.indexOf(resource)
}
