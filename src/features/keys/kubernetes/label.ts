import { keyText } from '../key-text.ts'
import { objectLocation, pluralOf, stemOf, defaultEtcdPrefix } from './layout.ts'
import { storedObject, type StoredObject } from './stored.ts'

export interface KubernetesObject {
  /** Such as `ConfigMap`. If the value is encrypted or unavailable, the resource in the key, such as `secrets`. */
  kind: string
  namespace: string | null
  name: string
}

/** Returns undefined for the keys of other programs. */
export function kubernetesObject(
  key: Buffer,
  value?: Buffer | StoredObject,
  root = defaultEtcdPrefix,
): KubernetesObject | undefined {
  const { kind, namespace, name } = (Buffer.isBuffer(value) ? storedObject(value) : value) ?? inKey(root, key) ?? {}
  if (!kind || !name) return undefined
  return {
    kind: printableName(kind),
    namespace: namespace ? printableName(namespace) : null,
    name: printableName(name),
  }
}

/** Makes a name from an object safe to print. */
export function printableName(text: string): string {
  // Nearly all names are plain, and `keyText` is slow for a million of them.
  return /^[\w.-]{0,253}$/.test(text) ? text : keyText(Buffer.from(text.slice(0, 253)))
}

/** The key, and for Kubernetes also `(ConfigMap default/settings)`. */
export function keyLabel(key: string, object: KubernetesObject | null | undefined): string {
  return object ? `${key} (${objectText(object)})` : key
}

/** Derives the kind from the resource in a key, for an object without a readable value. Falls back to the plural. */
export function kindOf(resource: string): string {
  const plural = pluralOf(resource)
  return usualKinds.get(stemOf(plural)) ?? printableName(plural)
}

/** Counts kinds, the most frequent first: `12 Job`. */
export function kindTexts(kinds: Iterable<readonly [string, number]>): string[] {
  return [...kinds].toSorted(([, a], [, b]) => b - a).map(([kind, count]) => `${count.toLocaleString('en-US')} ${kind}`)
}

/** `ConfigMap default/settings` */
export function objectText({ kind, namespace, name }: KubernetesObject): string {
  return `${kind} ${namespace === null ? '' : `${namespace}/`}${name}`
}

const usualKinds = new Map(
  `APIService ClusterRole ClusterRoleBinding ConfigMap ControllerRevision CronJob CSIDriver CSINode
  CustomResourceDefinition DaemonSet Deployment Endpoints EndpointSlice HorizontalPodAutoscaler Ingress IngressClass
  IPAddress Job Lease LimitRange MutatingWebhookConfiguration Namespace NetworkPolicy Node PersistentVolume
  PersistentVolumeClaim Pod PodDisruptionBudget PriorityClass ReplicaSet ResourceQuota Role RoleBinding Secret Service
  ServiceAccount StatefulSet StorageClass ValidatingWebhookConfiguration VolumeAttachment`
    .split(/\s+/)
    .map((kind) => [stemOf(kind), kind]),
)

function inKey(root: string, key: Buffer): KubernetesObject | undefined {
  const location = objectLocation(root, key)
  if (location === undefined) return undefined
  const { resource, namespace = null, name } = location
  const kind = /^[a-z][a-z\d-]*$/.exec(pluralOf(resource))?.[0] ?? ''
  return { kind, namespace, name: Buffer.from(name, 'latin1').toString() }
}
