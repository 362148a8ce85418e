// The keys of Kubernetes are ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME. All texts here are Latin-1, which keeps every
// byte.
import { words } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange, type KeyRange } from '#etcd/kv/model.ts'
import type { Keys } from '#features/past/api.ts'
import { keyText } from '../key-text.ts'

/** The default of kube-apiserver's `--etcd-prefix`. A root begins and ends with a slash. */
export const usualRoot = '/registry/'

export const namespaceName = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/

export interface Place {
  /** Such as `secrets`, `services/specs` or `example.com/databases`. */
  resource: string
  namespace: string | undefined
  name: string
}

/** Only a group has a dot. Services and Endpoints share a directory. */
const resourcePattern = String.raw`(?:[^/.]*\.[^/]*|services)/[^/]+|(?!services/)[^/.]+`
const placePattern = new RegExp(`^(${resourcePattern})/(?:([^/]+)/)?([^/]+)$`)

export function placeOf(root: string, key: Buffer): Place | undefined {
  const text = key.toString('latin1')
  const [, resource, namespace, name] = (text.startsWith(root) && placePattern.exec(text.slice(root.length))) || []
  return resource === undefined || name === undefined ? undefined : { resource, namespace, name }
}

export function keyAt(root: string, path: string): Buffer {
  return Buffer.from(root + path, 'latin1')
}

export const definitions = 'apiextensions.k8s.io/customresourcedefinitions'

/** The resources whose directory does not have the name that kubectl uses. */
export const renamedResources: ReadonlyMap<string, string> = new Map([
  ['services/specs', 'services'],
  ['services/endpoints', 'endpoints'],
  ['minions', 'nodes'],
  ['ingress', 'ingresses'],
  ['controllers', 'replicationcontrollers'],
])

/** The name of a resource in kubectl, without its group. */
export function pluralOf(resource: string): string {
  return renamedResources.get(resource) ?? resource.slice(resource.lastIndexOf('/') + 1)
}

/** The same for a kind and its plural, such as `NetworkPolicy` and `networkpolicies`. */
export function stemOf(kindOrPlural: string): string {
  return kindOrPlural.toLowerCase().replace(/[eisy]{1,5}$/, '')
}

/** The name of the CRD of a custom resource. */
export function definitionOf(resource: string): string | undefined {
  if (!resource.includes('.') || /^api(extensions|registration)\.k8s\.io\//.test(resource)) return undefined
  return resource.split('/').toReversed().join('.')
}

/** Kubernetes creates this account whenever an active namespace lacks it. */
export function isDefaultAccount({ resource, name }: Place): boolean {
  return resource === 'serviceaccounts' && name === 'default'
}

/** The keys of the namespace and the CRD whose deletion deletes the object. */
export function containersOf(root: string, { resource, namespace }: Place): Buffer[] {
  const definition = definitionOf(resource)
  const paths = [namespace && `namespaces/${namespace}`, definition && `${definitions}/${definition}`]
  return paths.flatMap((path) => (path ? [keyAt(root, path)] : []))
}

export function rootArguments(root: string): string[] {
  return root === usualRoot ? [] : words`--etcd-prefix ${keyText(keyAt(root, ''))}`
}

/** The namespace itself and all objects in it. Its name must be a DNS label. */
export function namespaceKeys(root: string, namespace: string): Keys {
  return {
    range: prefixRange(keyAt(root, '')),
    pattern: new RegExp(
      `^.{${root.length}}(?:namespaces/${namespace}|(?:${resourcePattern})/${namespace}/[^/]+)$`,
      's',
    ),
    async narrow(kv, revision): Promise<KeyRange[]> {
      const resources = await namespacedResources(kv, root, revision)
      const inside = resources.map((resource) => prefixRange(keyAt(root, `${resource}/${namespace}/`)))
      return [{ key: keyAt(root, `namespaces/${namespace}`) }, ...inside]
    },
  }
}

/** Skips the rest of a resource after each page, so a large cluster takes hardly more requests than a small one. */
async function namespacedResources(kv: KvClient, root: string, revision: number): Promise<string[]> {
  const resources = new Set<string>()
  const range = prefixRange(keyAt(root, ''))
  for (;;) {
    const { kvs, more } = await kv.range(range, { revision, limit: 100, keysOnly: true })
    const places = kvs.map(({ key }) => placeOf(root, key))
    for (const place of places) if (place?.namespace !== undefined) resources.add(place.resource)
    const [last, place] = [kvs.at(-1), places.at(-1)]
    if (!more || last === undefined) return [...resources]
    // `0` follows `/` in ASCII, so `RESOURCE0` is the first key after all keys of this resource.
    range.key = place === undefined ? Buffer.concat([last.key, Buffer.of(0)]) : keyAt(root, `${place.resource}0`)
  }
}
