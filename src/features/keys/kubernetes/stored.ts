// Built-in kinds are stored as protobuf, custom resources as JSON. The numbers are those of Kubernetes'
// generated.proto.
import { BrokenMessage, Message } from '#etcd/kv/protobuf.ts'

export interface Reference {
  kind: string
  name: string
  uid: string
}

/** What a restore must know of an object. A text that the object lacks is empty. */
export interface StoredObject extends Reference, Details {
  namespace: string
  owners: Reference[]
  /** When it was marked for deletion. Kubernetes finishes that deletion as soon as the object is restored. */
  markedMs: number | undefined
}

interface Details {
  /** Of a Namespace: its controller has begun to delete the content. */
  hasConditions?: boolean
  /** Of a Job: it has neither ended nor been suspended. */
  isRunning?: boolean
  /** Of a Service: the addresses and node ports that no other Service may have. */
  allocated?: string[]
  hasSelector?: boolean
  /** Of a PersistentVolumeClaim. */
  volume?: string
  /** Of a PersistentVolume. */
  claimUid?: string
}

/** Returns undefined for an encrypted value, and for those of other programs. */
export function storedObject(value: Buffer): StoredObject | undefined {
  try {
    if (value.toString('latin1', 0, 4) === 'k8s\0') {
      const envelope = inProtobuf(new Message(value.subarray(4)))
      return objectOf(envelope.part(1, 'typeMeta'), envelope.part(2, 'raw'))
    }
    if (!value.includes('"apiVersion"')) return undefined
    const object = inJson(JSON.parse(value.toString()))
    return objectOf(object, object)
  } catch (error) {
    if (error instanceof BrokenMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Returns `k8s:enc:PROVIDER:VERSION:KEY:`, or an empty text if the value is not encrypted. */
export function encryptionOf(value: Buffer): string {
  return /^k8s:enc:[^:]+:v\d+:[^:]*:/.exec(value.toString('latin1', 0, 512))?.[0] ?? ''
}

function objectOf(type: Fields, object: Fields): StoredObject | undefined {
  const [apiVersion, kind, metadata] = [type.text(1, 'apiVersion'), type.text(2, 'kind'), object.part(1, 'metadata')]
  const [name, namespace, uid] = [metadata.text(1, 'name'), metadata.text(3, 'namespace'), metadata.text(5, 'uid')]
  if (apiVersion === '' || kind === '' || name === '') return undefined
  const owners = metadata
    .parts(13, 'ownerReferences')
    .map((owner) => ({ kind: owner.text(1, 'kind'), name: owner.text(3, 'name'), uid: owner.text(4, 'uid') }))
  const details = apiVersion === 'v1' || apiVersion === 'batch/v1' ? detailsOf(kind, object) : {}
  if (kind === 'Secret') owners.push(...accountOfToken(metadata.map(12, 'annotations')))
  return { kind, name, namespace, uid, owners, markedMs: metadata.timeMs(9, 'deletionTimestamp'), ...details }
}

/** Kubernetes deletes a token whose ServiceAccount is missing, as if that were its owner. */
function accountOfToken(annotations: ReadonlyMap<string, string>): Reference[] {
  const [name, uid] = ['name', 'uid'].map((field) => annotations.get(`kubernetes.io/service-account.${field}`))
  return name && uid ? [{ kind: 'ServiceAccount', name, uid }] : []
}

function detailsOf(kind: string, object: Fields): Details {
  if (kind === 'Namespace') return { hasConditions: object.part(3, 'status').parts(2, 'conditions').length > 0 }
  if (kind === 'Job') return { isRunning: object.part(3, 'status').parts(1, 'conditions').length === 0 }
  if (kind === 'PersistentVolumeClaim') return { volume: object.part(2, 'spec').text(3, 'volumeName') }
  if (kind === 'PersistentVolume') return { claimUid: object.part(2, 'spec').part(4, 'claimRef').text(4, 'uid') }
  if (kind !== 'Service') return {}
  const spec = object.part(2, 'spec')
  const addresses = [spec.text(3, 'clusterIP'), ...spec.texts(18, 'clusterIPs')]
  const ports = [
    spec.number(12, 'healthCheckNodePort'),
    ...spec.parts(1, 'ports').map((port) => port.number(5, 'nodePort')),
  ]
  const allocated = [...addresses, ...ports].filter((each) => each && each !== 'None').map(String)
  return { allocated: [...new Set(allocated)], hasSelector: spec.map(2, 'selector').size > 0 }
}

/** Reads a field by its number in protobuf, or by its name in JSON. */
type Field<T> = (number: number, name: string) => T

interface Fields {
  text: Field<string>
  texts: Field<string[]>
  number: Field<number>
  timeMs: Field<number | undefined>
  map: Field<Map<string, string>>
  part: Field<Fields>
  parts: Field<Fields[]>
}

function inProtobuf(message: Message): Fields {
  return {
    text: (field) => message.bytes(field).toString(),
    texts: (field) => message.texts(field),
    number: (field) => message.number(field),
    timeMs: (field) => new Date(1000 * message.message(field).number(1)).getTime() || undefined,
    map: (field) => new Map(message.each(field, (entry) => [entry.bytes(1).toString(), entry.bytes(2).toString()])),
    part: (field) => inProtobuf(message.message(field)),
    parts: (field) => message.each(field, inProtobuf),
  }
}

function inJson(json: unknown): Fields {
  const recordOf = (value: unknown): Record<string, unknown> => (typeof value === 'object' ? { ...value } : {})
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')
  const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])
  const record = recordOf(json)
  return {
    text: (_, name) => textOf(record[name]),
    texts: (_, name) => listOf(record[name]).map(textOf),
    number: (_, name) => (typeof record[name] === 'number' ? record[name] : 0),
    timeMs: (_, name) => Date.parse(textOf(record[name])) || undefined,
    map: (_, name) => new Map(Object.entries(recordOf(record[name])).map(([key, value]) => [key, textOf(value)])),
    part: (_, name) => inJson(record[name]),
    parts: (_, name) => listOf(record[name]).map(inJson),
  }
}
