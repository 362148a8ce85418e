// Works out which deletion in Kubernetes causes which. An `Item` is the key of one object, with its decoded `object`
// unless the value is encrypted or unknown. Each item has IDs that are made up here, such as `uid …` or `namespace …`
// (`idsOf`). It is deleted together with any item that has one of the IDs in its `causesOf`.
import type { Item } from './items.ts'
import { definitionOf, crdResource, pluralOf, stemOf } from './layout.ts'
import type { Reference } from './stored.ts'

/** The IDs of the objects whose deletion also deletes this one. */
export function causesOf(item: Item): string[] {
  const { resource, namespace = '', name, object } = item
  const definition = definitionOf(resource)
  const release = object?.release || recordedRelease(item)
  return [
    namespace && `namespace ${namespace}`,
    definition && `definition ${definition}`,
    ...(object?.owners ?? []).flatMap((owner) => [
      `uid ${owner.uid}`,
      nameId(owner.kind, namespace, owner.name),
      nameId(owner.kind, '', owner.name),
    ]),
    object?.node && `node ${object.node}`,
    resource === 'services/endpoints' && `service ${namespace}/${name}`,
    resource === 'ipaddresses' && `address ${name}`,
    release && `release ${release}`,
  ].filter((id): id is string => Boolean(id))
}

/**
 * The IDs by which other objects depend on this one. An object that `isOrphaning` leaves the objects that it owns.
 * Helm's Secret of a release takes the release with it only if it is deleted by an uninstall (`isUninstall`).
 */
export function idsOf(item: Item, isUninstall: boolean): string[] {
  const { resource, namespace = '', name, object } = item
  const release = isUninstall && recordedRelease(item)
  return [
    object === undefined ? nameId(pluralOf(resource), namespace, name) : !object.isOrphaning && `uid ${object.uid}`,
    resource === 'namespaces' && `namespace ${name}`,
    resource === crdResource && `definition ${name}`,
    // Kubernetes stores Nodes below `minions`, their former name.
    resource === 'minions' && `node ${name}`,
    resource === 'services/specs' && `service ${namespace}/${name}`,
    ...(object?.allocated ?? []).map((address) => `address ${address}`),
    release && `release ${release}`,
  ].filter((id): id is string => Boolean(id))
}

/** Adds to `deleted` the items that Kubernetes or Helm deletes because of them. */
export function withDependents<T extends Item>(
  deleted: readonly T[],
  items: readonly T[],
  isUninstall: (item: T) => boolean = () => false,
): Set<T> {
  const dependents = new Map<string, T[]>()
  for (const item of items)
    for (const id of causesOf(item)) {
      if (!dependents.has(id)) dependents.set(id, [])
      dependents.get(id)?.push(item)
    }
  const all = new Set(deleted)
  // The loop also visits the items that it adds.
  for (const item of all)
    for (const id of idsOf(item, isUninstall(item))) for (const each of dependents.get(id) ?? []) all.add(each)
  return all
}

/**
 * Finds the objects that the garbage collector is about to delete, because each of their owners is deleted or marked
 * for deletion. `isComplete` says that `items` has all existing objects of its kinds, so a missing owner is deleted.
 */
export function losingOwners(items: readonly Item[], isComplete: boolean): Set<Item> {
  const byId = new Map(
    items.map((item) => {
      const { resource, namespace = '', name, object } = item
      return [object?.uid ?? nameId(pluralOf(resource), namespace, name), item]
    }),
  )
  // A missing owner proves nothing if `items` lacks its kind: it may be outside of the selected keys, or of etcd.
  const coveredKinds = new Set(
    items.flatMap(({ resource, name }) =>
      resource === 'namespaces' ? [] : stemOf(resource === crdResource ? name.replace(/\..*/, '') : pluralOf(resource)),
    ),
  )
  const losing = new Set<Item>()
  const isOwnerLost = ({ namespace = '' }: Item, { uid, kind, name }: Reference): boolean => {
    const owner = byId.get(uid) ?? byId.get(nameId(kind, namespace, name)) ?? byId.get(nameId(kind, '', name))
    if (owner === undefined) return isComplete && coveredKinds.has(stemOf(kind))
    return losing.has(owner) || (owner.object?.markedMs !== undefined && !owner.object.isOrphaning)
  }
  // Repeat until a pass adds nothing, because an owner may itself lose its owners.
  for (let count = -1; count < losing.size;) {
    count = losing.size
    for (const item of items)
      if (item.object?.owners.length && item.object.owners.every((owner) => isOwnerLost(item, owner))) losing.add(item)
  }
  return losing
}

/** If the item is a Secret in which Helm records a release, returns that release as `NAMESPACE/NAME`. */
export function recordedRelease({ resource, namespace, name }: Item): string | undefined {
  const release = resource === 'secrets' ? /^sh\.helm\.release\.v1\.(.+)\.v\d+$/.exec(name)?.[1] : undefined
  return release && `${namespace}/${release}`
}

/** True for objects that controllers delete all the time, such as the Pods of a rollout. No user has deleted these. */
export function isRoutine({ resource, object }: Item): boolean {
  if (bookkeeping.has(resource) || object?.isAutomatic === true) return true
  if (object === undefined) return usuallyOwned.has(resource)
  const isReplaceable = usuallyOwned.has(resource) || resource === 'pods' || resource === 'jobs'
  return object.owners.some(({ kind }) => isReplaceable || kind === 'Pod')
}

/** Resources that Kubernetes writes all the time. */
export const heartbeatResources: ReadonlySet<string> = new Set(['events', 'leases', 'masterleases'])

const usuallyOwned = new Set(['replicasets', 'controllerrevisions', 'endpointslices'])
const bookkeeping = new Set([
  ...heartbeatResources,
  'services/endpoints',
  'ipaddresses',
  'volumeattachments',
  'certificatesigningrequests',
])

/** An ID by kind and name, for an owner whose UID is encrypted or unknown. */
function nameId(kindOrPlural: string, namespace: string, name: string): string {
  return `name ${stemOf(kindOrPlural)} ${namespace}/${name}`
}
