// The keys of Kubernetes are ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME. All texts here are Latin-1, which keeps every
// byte.
import { words } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange, type KeyRange } from '#etcd/kv/model.ts'
import type { WantedKeys } from '#features/past/api.ts'
import { keyText } from '../key-text.ts'

/** The default ROOT, which kube-apiserver's `--etcd-prefix` sets. A root begins and ends with a slash. */
export const defaultEtcdPrefix = '/registry/'

export const namespaceName = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/

export interface ObjectLocation {
  /** Such as `secrets`, `services/specs` or `example.com/databases`. */
  resource: string
  namespace: string | undefined
  name: string
}

/** Only an API group has a dot in its name. Services and Endpoints are both below `services/`. */
const resourcePattern = String.raw`(?:[^/.]*\.[^/]*|services)/[^/]+|(?!services/)[^/.]+`
const locationPattern = new RegExp(`^(${resourcePattern})/(?:([^/]+)/)?([^/]+)$`)

export function objectLocation(root: string, key: Buffer): ObjectLocation | undefined {
  const text = key.toString('latin1')
  const [, resource, namespace, name] = (text.startsWith(root) && locationPattern.exec(text.slice(root.length))) || []
  return resource === undefined || name === undefined ? undefined : { resource, namespace, name }
}

export function keyAt(root: string, path: string): Buffer {
  return Buffer.from(root + path, 'latin1')
}

/** The resource of CustomResourceDefinitions (CRDs). */
export const crdResource = 'apiextensions.k8s.io/customresourcedefinitions'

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

/** Returns the same stem for a kind and its plural: `networkpolic` for `NetworkPolicy` and `networkpolicies`. */
export function stemOf(kindOrPlural: string): string {
  return kindOrPlural.toLowerCase().replace(/[eisy]{1,5}$/, '')
}

/** The name of a custom resource's CRD: `databases.example.com` for `example.com/databases`. Otherwise undefined. */
export function definitionOf(resource: string): string | undefined {
  if (!resource.includes('.') || /^api(extensions|registration)\.k8s\.io\//.test(resource)) return undefined
  return resource.split('/').toReversed().join('.')
}

/** Kubernetes creates this account whenever an active namespace lacks it. */
export function isDefaultAccount({ resource, name }: ObjectLocation): boolean {
  return resource === 'serviceaccounts' && name === 'default'
}

/** The keys of the namespace and the CRD whose deletion deletes the object. */
export function containersOf(root: string, { resource, namespace }: ObjectLocation): Buffer[] {
  const definition = definitionOf(resource)
  const paths = [namespace && `namespaces/${namespace}`, definition && `${crdResource}/${definition}`]
  return paths.flatMap((path) => (path ? [keyAt(root, path)] : []))
}

/** The flag that a suggested command needs for this root. */
export function rootArguments(root: string): string[] {
  return root === defaultEtcdPrefix ? [] : words`--etcd-prefix ${keyText(keyAt(root, ''))}`
}

/** The namespace itself and all objects in it. Its name must be a DNS label. */
export function namespaceKeys(root: string, namespace: string): WantedKeys {
  return {
    range: prefixRange(keyAt(root, '')),
    pattern: new RegExp(
      `^.{${root.length}}(?:namespaces/${namespace}|(?:${resourcePattern})/${namespace}/[^/]+)$`,
      's',
    ),
    // Returns smaller ranges to read, so that the keys of other namespaces need not be fetched.
    async narrow(kv, revision): Promise<KeyRange[]> {
      const resources = await readNamespacedResources(kv, root, revision)
      const inside = resources.map((resource) => prefixRange(keyAt(root, `${resource}/${namespace}/`)))
      return [{ key: keyAt(root, `namespaces/${namespace}`) }, ...inside]
    },
  }
}

/**
 * Lists the resources that have namespaced objects. After each page, skips the rest of the last resource, so that a
 * large cluster takes hardly more requests than a small one.
 */
async function readNamespacedResources(kv: KvClient, root: string, revision: number): Promise<string[]> {
  const resources = new Set<string>()
  const range = prefixRange(keyAt(root, ''))
  for (;;) {
    const { kvs, more } = await kv.range(range, { revision, limit: 100, keysOnly: true })
    const locations = kvs.map(({ key }) => objectLocation(root, key))
    for (const location of locations) if (location?.namespace !== undefined) resources.add(location.resource)
    const last = kvs.at(-1)
    const location = locations.at(-1)
    if (!more || last === undefined) return [...resources]
    // `0` follows `/` in ASCII, so `RESOURCE0` is the first key after all keys of this resource.
    range.key = location === undefined ? Buffer.concat([last.key, Buffer.of(0)]) : keyAt(root, `${location.resource}0`)
  }
}
