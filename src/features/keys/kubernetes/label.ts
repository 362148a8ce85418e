import { keyText } from '../key-text.ts'
import { placeOf, usualRoot } from './layout.ts'
import { storedObject } from './stored.ts'

export interface KubernetesObject {
  /** Such as `ConfigMap`. If the value is encrypted or not at hand, the resource in the key, such as `secrets`. */
  kind: string
  namespace: string | null
  name: string
}

/** Returns undefined for the keys of other programs. */
export function kubernetesObject(key: Buffer, value?: Buffer, root = usualRoot): KubernetesObject | undefined {
  const { kind, namespace, name } = (value && storedObject(value)) ?? inKey(root, key) ?? {}
  if (!kind || !name) return undefined
  return { kind: shown(kind), namespace: namespace ? shown(namespace) : null, name: shown(name) }
}

/** Makes a name from an object safe to print. */
export function shown(text: string): string {
  return keyText(Buffer.from(text.slice(0, 253)))
}

/** The key, and for Kubernetes also `(ConfigMap default/settings)`. */
export function labelOf(key: string, object: KubernetesObject | null | undefined): string {
  if (!object) return key
  return `${key} (${object.kind} ${object.namespace === null ? '' : `${object.namespace}/`}${object.name})`
}

function inKey(root: string, key: Buffer): KubernetesObject | undefined {
  const place = placeOf(root, key)
  if (place === undefined) return undefined
  const { resource, namespace = null, name } = place
  const kind = resources.get(resource) ?? /^(?:.+\..+\/)?([a-z][a-z\d-]*)$/.exec(resource)?.[1] ?? ''
  return { kind, namespace, name: Buffer.from(name, 'latin1').toString() }
}

const resources = new Map([
  ['services/specs', 'services'],
  ['services/endpoints', 'endpoints'],
  ['minions', 'nodes'],
])
