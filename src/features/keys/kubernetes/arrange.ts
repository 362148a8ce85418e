import { refusedError } from '#base/errors.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { countText } from '#ui/units.ts'
import { leaveOut, type Reason } from '../restore/left-out.ts'
import type { KeyWrite } from '../restore/steps.ts'
import type { Remarks } from '../restore/undo-file.ts'
import { firstOf, type KeySearch } from '../selection.ts'
import { shown } from './label.ts'
import { placeOf } from './layout.ts'
import { addressesOfServices, createdAgain, leaveOutOrphans } from './leave-out.ts'
import { earlierMomentText } from './namespace.ts'
import { layersOf, needsPause, type Item } from './order.ts'
import { lostVolumes, missingDefinitions, takenServices, undecryptable, type Outside } from './outside.ts'
import { encryptionOf, storedObject } from './stored.ts'

export interface Arranging {
  search: KeySearch
  now: KeySpool
  /** The revision that is restored. Undefined for `--undo`. */
  revision: number | undefined
  allowsUndecryptable: boolean
  /** Receives what is left out, the pauses and the cautions. */
  remarks: Remarks
}

/** A step whose values wait on the disk. */
interface Held extends Item {
  guard: number
  isDeletion: boolean
}

/**
 * Omits the writes that would harm Kubernetes, and sorts its remaining objects. Keys of other programs pass unchanged.
 */
export async function* arranged(steps: AsyncIterable<KeyWrite>, arranging: Arranging): AsyncGenerator<KeyWrite> {
  const { search, now, remarks } = arranging
  const [held, values]: [Held[], KeySpool] = [[], search.newSpool()]
  let index = 0
  for await (const step of steps) {
    const { key, guard, before, after } = step
    const item = itemOf(search.root, key, after ?? before)
    if (item === undefined) {
      index++
      yield step
      continue
    }
    held.push({ ...item, guard, isDeletion: after === undefined })
    if (after !== undefined) values.put({ key, value: after, modRevision: 0, lease: 0n })
  }
  if (held.length === 0) return
  const reasons = await judge(held, arranging)
  for (const [{ key }, reason] of reasons) leaveOut(remarks, reason, key)
  const kept = held.filter((item) => !reasons.has(item))
  const layers = layersOf(kept.filter(({ isDeletion }) => !isDeletion))
  const stepOf = ({ key, guard }: Held): KeyWrite => ({
    key,
    guard,
    before: now.valueOfKey(key),
    after: values.valueOfKey(key),
  })
  remarks.pauses = []
  for (const [number, layer] of layers.entries()) {
    if (needsPause(layers[number - 1] ?? [], layer)) remarks.pauses.push(index)
    for (const item of layer) yield stepOf(item)
    index += layer.length
  }
  for (const item of kept) if (item.isDeletion) yield stepOf(item)
}

/** Decides what is left out, and adds the cautions about the rest. */
async function judge(held: readonly Held[], arranging: Arranging): Promise<Map<Held, Reason>> {
  const { search, now, remarks, revision } = arranging
  const { root, member, namespace } = search
  const reasons = new Map<Held, Reason>()
  const omit = (reason: Reason, items: Iterable<Held>): void => {
    for (const item of items) if (!reasons.has(item)) reasons.set(item, reason)
  }
  const caution = (lines: readonly string[]): void => void remarks.cautions.push(...firstOf(lines, 10))
  const puts = held.filter(({ isDeletion }) => !isDeletion)
  const left = (): Held[] => puts.filter((item) => !reasons.has(item))
  const keys = new Set(held.map(({ key }) => key.toString('latin1')))
  const outside: Outside = { kv: member.kv, root, isWritten: (key) => keys.has(key.toString('latin1')) }

  omit('recreated', addressesOfServices(puts))
  omit(
    'bound',
    held.filter((item) => releasesVolume(item, now)),
  )
  for (const { key } of reasons.keys()) keys.delete(key.toString('latin1'))
  const inhabited = inhabitedNamespaces(held, now, outside)
  if (inhabited.length > 0 && namespace !== undefined)
    throw refusedError({
      message: `the namespace ${namespace} is in use, so only a part of its objects would be deleted`,
      next: `to remove all of it: kubectl delete namespace ${namespace}`,
    })
  omit('inhabited', inhabited)
  if (!arranging.allowsUndecryptable) omit('undecryptable', await undecryptable(outside, left()))
  const unproven = new Set(
    [...reasons].filter(([, reason]) => reason === 'undecryptable').map(([item]) => unprovenText(item)),
  )
  caution([...unproven])
  if (unproven.size > 0)
    caution(['decide on --allow-undecryptable now: operators may replace a missing Secret with a new one'])
  const taken = await takenServices(outside, left())
  caution([...taken.values()])
  const marked = left().filter(({ object }) => object?.markedMs !== undefined)
  if (namespace === undefined || revision === undefined) caution(await markedLines(marked, arranging))
  else {
    const present = keysOf(now).flatMap((key) => itemOf(root, key, now.valueOfKey(key)) ?? [])
    omit('recreated', createdAgain(held, present))
    omit('terminating', marked)
    omit('taken', taken.keys())
    const unknown = leaveOutOrphans(layersOf(puts).flat(), present, reasons)
    caution(
      unknown.map(
        ({ kind, name }) =>
          `the owner ${shown(`${kind} ${name}`)} is outside the namespace: if it is missing, Kubernetes deletes what it owns`,
      ),
    )
  }
  caution(
    left().flatMap(({ name, object }) =>
      object?.isRunning === true ? `the Job ${shown(name)} had not ended then, so it runs again` : [],
    ),
  )
  caution(await missingDefinitions(outside, left()))
  caution(await lostVolumes(outside, left()))
  return reasons
}

/** Kubernetes releases a volume if its claim disappears or gets another UID, even while a Pod uses it. */
function releasesVolume({ resource, key, isDeletion, object }: Held, now: KeySpool): boolean {
  const value = resource === 'persistentvolumeclaims' ? now.valueOfKey(key) : undefined
  if (value === undefined) return false
  const present = storedObject(value)
  return present === undefined || (Boolean(present.volume) && (isDeletion || present.uid !== object?.uid))
}

/** Without their namespace, the remaining objects could not be changed any more, and their Pods would keep running. */
function inhabitedNamespaces(held: readonly Held[], now: KeySpool, outside: Outside): Held[] {
  const deleted = held.filter(({ resource, isDeletion }) => isDeletion && resource === 'namespaces')
  if (deleted.length === 0) return []
  const staying = keysOf(now).filter((key) => !outside.isWritten(key) && now.get(key)?.hasLease === false)
  const inhabited = new Set(staying.map((key) => placeOf(outside.root, key)?.namespace))
  return deleted.filter(({ name }) => inhabited.has(name))
}

async function markedLines(marked: readonly Item[], { search, revision }: Arranging): Promise<string[]> {
  if (marked.length === 0 || revision === undefined) return []
  const [first] = marked
    .filter(({ resource }) => resource === 'namespaces')
    .toSorted((a, b) => (a.object?.markedMs ?? 0) - (b.object?.markedMs ?? 0))
  const what = first === undefined ? countText(marked.length, 'object') : `the namespace ${shown(first.name)}`
  const next = first === undefined ? 'choose an earlier moment' : await earlierMomentText(search, first.name, revision)
  return [`at this moment, the deletion of ${what} had begun, and Kubernetes will finish it; ${next}`]
}

function unprovenText({ resource, encryption }: Item): string {
  const how = encryption === '' ? 'is unencrypted' : `begins with ${shown(encryption)}`
  return `no present value of ${shown(resource)} ${how}, and one that kube-apiserver cannot read would keep it from starting`
}

function itemOf(root: string, key: Buffer, value: Buffer | undefined): Item | undefined {
  const place = placeOf(root, key)
  if (place === undefined || value === undefined) return undefined
  const [object, encryption] = [storedObject(value), encryptionOf(value)]
  return object === undefined && encryption === '' ? undefined : { ...place, key, object, encryption }
}

function keysOf({ index }: KeySpool): Buffer[] {
  return [...index.keys.keys()].map((name) => Buffer.from(name, 'latin1'))
}
