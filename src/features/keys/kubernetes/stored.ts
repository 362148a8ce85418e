import { BrokenMessage, ProtobufMessage } from '#etcd/kv/protobuf.ts'
import { inCbor, inJson, inProtobuf, type ObjectFields } from './fields.ts'

export interface Reference {
  kind: string
  name: string
  uid: string
}

/** The fields of a Kubernetes object that a restore needs. A missing string is empty. */
export interface StoredObject extends Reference, Details {
  namespace: string
  owners: Reference[]
  /**
   * Its `deletionTimestamp`, which this code calls the mark. If a marked object is restored, Kubernetes finishes its
   * deletion at once.
   */
  markedMs: number | undefined
  /** It is marked, and the objects that it owns will stay: `kubectl delete --cascade=orphan`. */
  isOrphaning: boolean
  /** The time that a marked Pod gets to stop. */
  graceS: number
  createdMs: number | undefined
  /** The Helm release whose uninstall deletes it, as `NAMESPACE/NAME`. */
  release: string
}

export interface Webhook {
  name: string
  /** The namespace of the Service that answers it. */
  namespace: string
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
  /** Of a Pod. */
  node?: string
  /** Of a Lease. */
  renewedMs?: number | undefined
  /** Of a Secret in which Helm records a release, such as `deployed`. */
  releaseStatus?: string | undefined
  /** Of an APIService: kube-apiserver creates and deletes it with the CRDs of its group. */
  isAutomatic?: boolean
  /** Of a webhook configuration: the webhooks that reject new Pods while their Service does not answer. */
  podWebhooks?: Webhook[]
}

/**
 * Parses a value that kube-apiserver has stored in etcd: built-in kinds as protobuf, custom resources as JSON or CBOR.
 * So each field is read by both its number in Kubernetes' generated.proto and its name: `text(1, 'name')`. Returns
 * undefined for an encrypted value, and for those of other programs.
 */
export function storedObject(value: Buffer): StoredObject | undefined {
  try {
    if (beginsWith(value, protobufTag)) {
      const envelope = inProtobuf(new ProtobufMessage(value.subarray(4)))
      return objectOf(envelope.part(1, 'typeMeta'), envelope.part(2, 'raw'))
    }
    const isCbor = beginsWith(value, cborTag)
    if (!isCbor && !value.includes(apiVersionName)) return undefined
    const object = isCbor ? inCbor(value.subarray(3)) : inJson(JSON.parse(value.toString()))
    return objectOf(object, object)
  } catch (error) {
    if (error instanceof BrokenMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Returns the object if its deletion has begun. It skips parsing JSON that cannot have a mark, which saves time. */
export function markedObject(value: Buffer): StoredObject | undefined {
  const isJson = value[0] === openingBrace
  if (isJson && !value.includes('"deletionTimestamp"') && !value.includes('"uninstall')) return undefined
  const object = storedObject(value)
  return isMarked(object) ? object : undefined
}

/**
 * Whether the object's deletion has begun. For a Helm release, the mark is the status `uninstalling` or `uninstalled`
 * in its Secret, which Helm sets before it deletes anything.
 */
export function isMarked(object: StoredObject | undefined): boolean {
  return object?.markedMs !== undefined || object?.releaseStatus?.startsWith('uninstall') === true
}

/** True if the later value is the same object, with a mark that the earlier one lacks. */
export function gainsMark(earlier: Buffer, later: Buffer): boolean {
  const marked = markedObject(later)
  const before = marked && storedObject(earlier)
  return before !== undefined && before.uid === marked?.uid && !isMarked(before)
}

/** True if both values are objects, but not the same one. */
export function haveOtherUids(one: Buffer, other: Buffer): boolean {
  const first = storedObject(one)
  const second = first && storedObject(other)
  return second !== undefined && second.uid !== first?.uid
}

/** Returns `k8s:enc:PROVIDER:VERSION:KEY:`, or an empty text if the value is not encrypted. */
export function encryptionOf(value: Buffer): string {
  if (!beginsWith(value, encryptionTag)) return ''
  return /^k8s:enc:[^:]+:v\d+:[^:]*:/.exec(value.toString('latin1', 0, 512))?.[0] ?? ''
}

const protobufTag = Buffer.from('k8s\0')
const cborTag = Buffer.of(0xd9, 0xd9, 0xf7)
const encryptionTag = Buffer.from('k8s:enc:')
const apiVersionName = Buffer.from('"apiVersion"')
const openingBrace = 0x7b

/** This runs several times for each of a million values, so it creates no string or buffer. */
function beginsWith(value: Buffer, tag: Buffer): boolean {
  for (let index = 0; index < tag.length; index++) if (value[index] !== tag[index]) return false
  return true
}

function objectOf(type: ObjectFields, object: ObjectFields): StoredObject | undefined {
  const apiVersion = type.text(1, 'apiVersion')
  const kind = type.text(2, 'kind')
  const metadata = object.part(1, 'metadata')
  const name = metadata.text(1, 'name')
  const namespace = metadata.text(3, 'namespace')
  const uid = metadata.text(5, 'uid')
  if (apiVersion === '' || kind === '' || name === '') return undefined
  const owners = metadata
    .parts(13, 'ownerReferences')
    .map((owner) => ({ kind: owner.text(1, 'kind'), name: owner.text(3, 'name'), uid: owner.text(4, 'uid') }))
  const isBuiltIn = /^([a-z]+\/|[a-z]+\.k8s\.io\/)?v1$/.test(apiVersion)
  const annotations = metadata.map(12, 'annotations')
  if (kind === 'Secret') owners.push(...accountOfToken(annotations))
  const markedMs = metadata.timeMs(9, 'deletionTimestamp')
  return {
    kind,
    name,
    namespace,
    uid,
    owners,
    markedMs,
    isOrphaning: markedMs !== undefined && metadata.texts(14, 'finalizers').includes('orphan'),
    graceS: metadata.number(10, 'deletionGracePeriodSeconds'),
    createdMs: metadata.timeMs(8, 'creationTimestamp'),
    release: releaseOf(annotations),
    ...(isBuiltIn && detailsOf(kind, object, metadata)),
  }
}

function releaseOf(annotations: ReadonlyMap<string, string>): string {
  const [namespace, name] = ['namespace', 'name'].map((field) => annotations.get(`meta.helm.sh/release-${field}`))
  return namespace && name && annotations.get('helm.sh/resource-policy') !== 'keep' ? `${namespace}/${name}` : ''
}

/** Kubernetes deletes a token whose ServiceAccount is missing, as if that were its owner. */
function accountOfToken(annotations: ReadonlyMap<string, string>): Reference[] {
  const [name, uid] = ['name', 'uid'].map((field) => annotations.get(`kubernetes.io/service-account.${field}`))
  return name && uid ? [{ kind: 'ServiceAccount', name, uid }] : []
}

function detailsOf(kind: string, object: ObjectFields, metadata: ObjectFields): Details {
  const label = (name: string): string | undefined => metadata.map(11, 'labels').get(name)
  if (kind === 'Secret') return label('owner') === 'helm' ? { releaseStatus: label('status') } : {}
  if (kind === 'APIService') return { isAutomatic: label('kube-aggregator.kubernetes.io/automanaged') === 'true' }
  if (kind === 'Pod') return { node: object.part(2, 'spec').text(10, 'nodeName') }
  if (kind === 'Lease') return { renewedMs: object.part(2, 'spec').timeMs(4, 'renewTime') }
  if (kind.endsWith('WebhookConfiguration')) return { podWebhooks: object.parts(2, 'webhooks').flatMap(podWebhook) }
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

/** Returns the webhook if it checks new Pods, and rejects them when its Service does not answer. */
function podWebhook(webhook: ObjectFields): Webhook[] {
  const has = (texts: readonly string[], wanted: string): boolean =>
    texts.some((text) => [wanted, '*', '*/*'].includes(text))
  const admitsPods = (rule: ObjectFields): boolean =>
    has(rule.texts(1, 'operations'), 'CREATE') &&
    has(rule.inline(2).texts(1, 'apiGroups'), '') &&
    has(rule.inline(2).texts(3, 'resources'), 'pods')
  if (webhook.text(4, 'failurePolicy') !== 'Fail' || !webhook.parts(3, 'rules').some(admitsPods)) return []
  const namespace = webhook.part(2, 'clientConfig').part(1, 'service').text(1, 'namespace')
  return [{ name: webhook.text(1, 'name'), namespace }]
}
