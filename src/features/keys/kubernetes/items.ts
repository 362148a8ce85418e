import { setImmediate as nextTurn } from 'node:timers/promises'

import { isInRange, prefixRange } from '#etcd/kv/model.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { kindOf, objectText, printableName, type KubernetesObject } from './label.ts'
import { keyAt, objectLocation, type ObjectLocation } from './layout.ts'
import { encryptionOf, storedObject, type StoredObject } from './stored.ts'

/** A Kubernetes object with its etcd key. */
export interface Item extends ObjectLocation {
  key: Buffer
  /** Undefined if the value is encrypted or unknown. */
  object: StoredObject | undefined
  /** The prefix of an encrypted value, `k8s:enc:PROVIDER:VERSION:KEY:`. Empty if the value is not encrypted. */
  encryption: string
}

/**
 * Returns undefined for the keys of other programs. `root` is kube-apiserver's `--etcd-prefix`, such as `/registry/`.
 */
export function itemOf(root: string, key: Buffer, value: Buffer | undefined): Item | undefined {
  if (value === undefined) return undefined
  const object = storedObject(value)
  const encryption = encryptionOf(value)
  const location = object === undefined && encryption === '' ? undefined : objectLocation(root, key)
  return location && { ...location, key, object, encryption }
}

/**
 * The Kubernetes objects in a spool (a local copy of etcd's keys), in key order, except those with a lease, such as
 * Events.
 */
export async function readItems(
  root: string,
  spool: KeySpool,
  isWanted: (value: Buffer) => unknown = () => true,
): Promise<Item[]> {
  const items: Item[] = []
  const belowRoot = prefixRange(keyAt(root, ''))
  let count = 0
  for (const [id, spooled] of spool.entries()) {
    // Yield to the event loop, which signals and SSH keep-alives need.
    if (++count % 1000 === 0) await nextTurn()
    const key = spool.ids.key(id)
    if (spooled.hasLease || !isInRange(belowRoot, key)) continue
    const value = spool.value(spooled)
    const item = isWanted(value) ? itemOf(root, key, value) : undefined
    if (item !== undefined) items.push(item)
  }
  return items.toSorted((a, b) => a.key.compare(b.key))
}

/** The kind, namespace and name of an object, safe to print. */
export function identityOf({ resource, namespace, name, object }: Item): KubernetesObject {
  return {
    kind: object === undefined ? kindOf(resource) : printableName(object.kind),
    namespace: namespace === undefined ? null : printableName(namespace),
    name: printableName(name),
  }
}

/** `ConfigMap default/settings` */
export function itemText(item: Item): string {
  return objectText(identityOf(item))
}
