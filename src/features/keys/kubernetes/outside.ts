import pLimit from 'p-limit'

import { suggest } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { keyText } from '../key-text.ts'
import { itemOf, type Item } from './items.ts'
import { printableName } from './label.ts'
import { containersOf, keyAt, objectLocation, rootArguments } from './layout.ts'
import { encryptionOf, storedObject } from './stored.ts'

/**
 * Access to the keys "outside" a restore of Kubernetes objects: those of the running cluster that it does not write.
 * The functions of this file find conflicts between these keys and the objects to restore (`items`).
 */
export interface Outside {
  kv: Pick<KvClient, 'range' | 'pages'>
  /** kube-apiserver's `--etcd-prefix`, such as `/registry/`. */
  root: string
  /** True if the restore writes or deletes this key. */
  isWritten(key: Buffer): boolean
}

/**
 * Finds the objects that kube-apiserver may be unable to decrypt, because no present value of their resource uses the
 * same encryption provider and key. One such value keeps it from becoming ready (kubernetes#53301). A plain value among
 * encrypted ones can do that too.
 */
export async function undecryptable<T extends Item>({ kv, root }: Outside, items: readonly T[]): Promise<T[]> {
  const resources = Map.groupBy(items, ({ resource }) => resource)
  const byResource = await pLimit(4).map(resources, async ([resource, resourceItems]) => {
    const unseenEncryptions = new Set(resourceItems.map(({ encryption }) => encryption))
    let isEmpty = true
    for await (const page of kv.pages(prefixRange(keyAt(root, `${resource}/`)))) {
      isEmpty = false
      for (const { value } of page) unseenEncryptions.delete(encryptionOf(value))
      if (unseenEncryptions.size === 0) break
    }
    // '' stands for "not encrypted", which is accepted if the resource has no value to compare with.
    if (isEmpty) unseenEncryptions.delete('')
    return resourceItems.filter(({ encryption }) => unseenEncryptions.has(encryption))
  })
  return byResource.flat()
}

/** Finds the Services whose address or node port another Service has now, each with a sentence about it. */
export async function takenServices<T extends Item>(outside: Outside, items: readonly T[]): Promise<Map<T, string>> {
  // `allocated` has the cluster IPs and node ports of a Service.
  const itemByAllocation = new Map(
    items.flatMap((item) => (item.object?.allocated ?? []).map((each) => [each, item] as const)),
  )
  const taken = new Map<T, string>()
  if (itemByAllocation.size === 0) return taken
  for await (const page of outside.kv.pages(prefixRange(keyAt(outside.root, 'services/specs/'))))
    for (const { value } of page.filter(({ key }) => !outside.isWritten(key))) {
      const { allocated = [], namespace, name } = storedObject(value) ?? {}
      for (const each of allocated) {
        const item = itemByAllocation.get(each)
        const what = /^\d+$/.test(each) ? 'node port' : 'address'
        if (item !== undefined)
          taken.set(
            item,
            `the ${what} ${printableName(each)} of the Service ${nameOf(item)} now belongs to ${printableName(`${namespace}/${name}`)}`,
          )
      }
    }
  return taken
}

/**
 * Warns of the namespaces and CRDs of these objects that are missing or Terminating, and that the restore does not
 * write.
 */
export async function missingContainers(outside: Outside, items: readonly Item[]): Promise<string[]> {
  const { kv, root } = outside
  const onePerResourceAndNamespace = new Map(items.map((item) => [`${item.resource}/${item.namespace}`, item]))
  const containerKeys = new Map(
    [...onePerResourceAndNamespace.values()]
      .flatMap((item) => containersOf(root, item))
      .map((key) => [keyText(key), key]),
  )
  const lines = await pLimit(8).map(containerKeys, async ([text, key]) => {
    if (outside.isWritten(key)) return []
    const [present] = (await kv.range({ key })).kvs
    // `markedMs` is the `deletionTimestamp`.
    if (present !== undefined && storedObject(present.value)?.markedMs === undefined) return []
    const { resource, name = '' } = objectLocation(root, key) ?? {}
    const [what, effectIfMissing] =
      resource === 'namespaces' ? ['namespace', 'cannot be changed'] : ['CRD', 'stay invisible']
    const state =
      present === undefined
        ? `is missing, so its objects ${effectIfMissing}`
        : 'is Terminating, so Kubernetes deletes its objects again'
    return `the ${what} ${printableName(name)} ${state}; to undo its deletion: ${suggest`keys log ${text} --exact ${rootArguments(root)}`}`
  })
  return lines.flat()
}

/** The webhook configurations that the restore leaves as they are. */
export async function presentWebhooks(outside: Outside): Promise<Item[]> {
  const items: Item[] = []
  for (const type of ['mutating', 'validating'])
    for await (const page of outside.kv.pages(prefixRange(keyAt(outside.root, `${type}webhookconfigurations/`))))
      items.push(...page.flatMap(({ key, value }) => itemOf(outside.root, key, value) ?? []))
  return items.filter(({ key }) => !outside.isWritten(key))
}

/** Warns of restored PersistentVolumeClaims whose volume is missing, is being deleted, or belongs to another claim. */
export async function lostVolumes(outside: Outside, items: readonly Item[]): Promise<string[]> {
  const claims = items.filter(({ object }) => object?.volume)
  const lines = await pLimit(8).map(claims, async (claim) => {
    const { volume = '', uid } = claim.object ?? {}
    const key = keyAt(outside.root, `persistentvolumes/${volume}`)
    if (outside.isWritten(key)) return []
    const [present] = (await outside.kv.range({ key })).kvs
    const subject = `the volume ${printableName(volume)} of the claim ${nameOf(claim)}`
    if (present === undefined) return `${subject} is missing, and no restore of keys brings back its data`
    const { claimUid, markedMs } = storedObject(present.value) ?? {}
    if (markedMs !== undefined) return `${subject} is being deleted`
    return claimUid && claimUid !== uid ? `${subject} now belongs to another claim` : []
  })
  return lines.flat()
}

function nameOf({ namespace, name }: Item): string {
  return printableName(`${namespace}/${name}`)
}
