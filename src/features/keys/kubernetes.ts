import { z } from 'zod'

import { BrokenMessage, Message } from '../../etcd/kv/protobuf.ts'
import { keyText } from './key-text.ts'

export interface KubernetesObject {
  /** Such as `ConfigMap`. If the value is encrypted or not at hand, the resource in the key, such as `secrets`. */
  kind: string
  namespace: string | null
  name: string
}

/** Returns undefined for the keys of other programs. */
export function kubernetesObject(key: Buffer, value?: Buffer): KubernetesObject | undefined {
  const { kind, namespace, name } = (value && inValue(value)) ?? inKey(key.toString()) ?? {}
  if (!kind || !name) return undefined
  const shown = (text: string): string => keyText(Buffer.from(text.slice(0, 253)))
  return { kind: shown(kind), namespace: namespace ? shown(namespace) : null, name: shown(name) }
}

/** Kubernetes finishes the deletion of such an object as soon as it is restored. */
export function isBeingDeleted(value: Buffer): boolean {
  return (isProtobuf(value) || value.includes('"deletionTimestamp"')) && inValue(value)?.isBeingDeleted === true
}

/** The key, and for Kubernetes also `(ConfigMap default/settings)`. */
export function labelOf(key: string, object: KubernetesObject | null | undefined): string {
  if (!object) return key
  return `${key} (${object.kind} ${object.namespace === null ? '' : `${object.namespace}/`}${object.name})`
}

interface Found {
  kind: string
  namespace?: string | undefined
  name: string
  isBeingDeleted?: boolean
}

function isProtobuf(value: Buffer): boolean {
  return value.toString('latin1', 0, 4) === 'k8s\0'
}

/** Built-in kinds are stored as protobuf, custom resources as JSON. */
function inValue(value: Buffer): Found | undefined {
  try {
    if (isProtobuf(value)) {
      const envelope = new Message(value.subarray(4))
      const metadata = envelope.message(2).message(1)
      const [kind, name, namespace] = [envelope.message(1).bytes(2), metadata.bytes(1), metadata.bytes(3)]
      const texts = { kind: kind.toString(), name: name.toString(), namespace: namespace.toString() }
      return { ...texts, isBeingDeleted: metadata.bytes(9).length > 0 }
    }
    const { data } = customResource.safeParse(JSON.parse(value.toString()))
    return data && { kind: data.kind, ...data.metadata, isBeingDeleted: Boolean(data.metadata.deletionTimestamp) }
  } catch (error) {
    if (error instanceof BrokenMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

const customResource = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.object({ name: z.string(), namespace: z.string().optional(), deletionTimestamp: z.string().nullish() }),
})

/** `/registry/[GROUP/]RESOURCE/[NAMESPACE/]NAME`. Services and endpoints have one more part, and nodes an old name. */
function inKey(key: string): Found | undefined {
  const parts = /^\/registry\/(?:[^/]+\.[^/]+\/)?(services\/(?:specs|endpoints)|[a-z]+)\/(?:([^/]+)\/)?([^/]+)$/.exec(
    key,
  )
  if (parts === null) return undefined
  const [, resource = '', namespace, name = ''] = parts
  return { kind: resources.get(resource) ?? resource, namespace, name }
}

const resources = new Map([
  ['services/specs', 'services'],
  ['services/endpoints', 'endpoints'],
  ['minions', 'nodes'],
])
