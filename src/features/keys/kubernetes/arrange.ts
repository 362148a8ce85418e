import { refusedError } from '#base/errors.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { leaveOut, type Reason } from '../restore/left-out.ts'
import type { KeyWrite } from '../restore/steps.ts'
import type { Remarks } from '../restore/undo-file.ts'
import { firstOf, type KeySearch } from '../selection.ts'
import { blockingWebhooks, disownedLines, stayingMarks, stoppedPods } from './cautions.ts'
import { itemOf, readItems, type Item } from './items.ts'
import { printableName } from './label.ts'
import { objectLocation } from './layout.ts'
import { addressesOfServices, createdAgain, leaveOutOrphans, replacedAnyway } from './leave-out.ts'
import { isRoutine } from './links.ts'
import { isWorkload, layersOf, writingOrder } from './order.ts'
import {
  lostVolumes,
  missingContainers,
  presentWebhooks,
  takenServices,
  undecryptable,
  type Outside,
} from './outside.ts'
import { markedObject, storedObject } from './stored.ts'

/** The context of a restore that writes earlier values of keys back into the running cluster. */
export interface Arranging {
  /** The selected keys. `search.root` is kube-apiserver's `--etcd-prefix`. */
  search: KeySearch
  /** The keys and values that etcd has now. A spool keeps them in a temporary file. */
  now: KeySpool
  /** True if the writes are those of a whole namespace or action, so that the objects' owners are among them. */
  isWhole: boolean
  /** For `--undo`. An undo leaves out the objects that were marked for deletion, without a warning about them. */
  isUndo: boolean
  allowsUndecryptable: boolean
  /** Receives what is left out, the pauses between writes, and the warnings for the user (`cautions`). */
  remarks: Remarks
}

/** A write of a Kubernetes object that is held back for sorting. Its values stay on the disk meanwhile. */
interface HeldWrite extends Item {
  /** The `modRevision` that the key must still have for the write to apply. */
  guard: number
  isDeletion: boolean
  /** The present object has a `deletionTimestamp`, its mark for deletion, which this write removes. */
  isMarkedNow: boolean
  /** The UID of the object that it replaces. */
  presentUid: string | undefined
}

/**
 * Filters and sorts the writes of a restore: omits those that would harm Kubernetes, and puts its other objects in a
 * safe order. Keys of other programs pass unchanged.
 */
export async function* arranged(steps: AsyncIterable<KeyWrite>, arranging: Arranging): AsyncGenerator<KeyWrite> {
  const { search, now: presentSpool, remarks, isUndo } = arranging
  const held: HeldWrite[] = []
  const heldValues: KeySpool = search.newSpool()
  // A pause is recorded as the number of steps before it.
  let yieldedCount = 0
  for await (const step of steps) {
    const { key, guard, before, after } = step
    const item = itemOf(search.root, key, after ?? before)
    if (item === undefined) {
      // The key is no object below `root`. It may still be one that is marked for deletion, if the user has given the
      // wrong `--etcd-prefix`.
      const marked = after && markedObject(after)
      if (marked?.markedMs === undefined) {
        yieldedCount++
        yield step
      } else {
        leaveOut(remarks, 'terminating', key)
        // `lacksUnmarked` makes the result advise an earlier moment, at which the object had no mark yet.
        if (!isUndo && marked.owners.length === 0) remarks.lacksUnmarked = true
      }
      continue
    }
    const presentUid = before && storedObject(before)?.uid
    held.push({ ...item, guard, isDeletion: after === undefined, isMarkedNow: step.isMarkedNow === true, presentUid })
    if (after !== undefined) heldValues.put({ key, value: after, modRevision: 0, lease: 0n })
  }
  if (held.length === 0) return
  const reasons = await decideOmissions(held, arranging)
  for (const [{ key }, reason] of reasons) leaveOut(remarks, reason, key)
  if (!isUndo && held.some((item) => reasons.get(item) === 'terminating' && !isRoutine(item)))
    remarks.lacksUnmarked = true
  const toWrite = held.filter((item) => !reasons.has(item))
  const layers = writingOrder(
    toWrite.filter(({ isDeletion }) => !isDeletion),
    isMarkedNow,
  )
  const stepOf = ({ key, guard, object }: HeldWrite): KeyWrite => ({
    key,
    guard,
    object,
    before: presentSpool.valueOfKey(key),
    after: heldValues.valueOfKey(key),
  })
  remarks.pauses = []
  for (const { items, pauseS } of layers) {
    // One entry for each second of the pause.
    remarks.pauses.push(...Array<number>(pauseS).fill(yieldedCount))
    for (const item of items) yield stepOf(item)
    yieldedCount += items.length
  }
  for (const item of toWrite) if (item.isDeletion) yield stepOf(item)
}

const isMarkedNow = (item: HeldWrite): boolean => item.isMarkedNow

/** Returns the writes to leave out, each with its reason. Adds the cautions about the others to `arranging.remarks`. */
async function decideOmissions(held: readonly HeldWrite[], arranging: Arranging): Promise<Map<HeldWrite, Reason>> {
  const { search, now: presentSpool, remarks, isWhole } = arranging
  const { root, member, namespace } = search
  const reasons = new Map<HeldWrite, Reason>()
  // Keeps the first reason for each write. left-out.ts explains the reasons.
  const omit = (reason: Reason, items: Iterable<HeldWrite>): void => {
    for (const item of items) if (!reasons.has(item)) reasons.set(item, reason)
  }
  const caution = (lines: readonly string[]): void => void remarks.cautions.push(...firstOf(lines, 10))
  const puts = held.filter(({ isDeletion }) => !isDeletion)
  const remainingPuts = (): HeldWrite[] => puts.filter((item) => !reasons.has(item))
  const plannedKeys = new Set(held.map(({ key }) => key.toString('latin1')))
  // Reads the keys of the running cluster that this restore does not write.
  const outside: Outside = { kv: member.kv, root, isWritten: (key) => plannedKeys.has(key.toString('latin1')) }

  omit('recreated', [...addressesOfServices(puts), ...replacedAnyway(puts, isMarkedNow)])
  omit(
    'terminating',
    puts.filter(({ object }) => object?.markedMs !== undefined),
  )
  omit(
    'bound',
    held.filter((item) => releasesVolume(item, presentSpool)),
  )
  // From here on, `outside` treats the omitted keys as not written.
  for (const { key } of reasons.keys()) plannedKeys.delete(key.toString('latin1'))
  const inhabited = inhabitedNamespaces(held, presentSpool, outside)
  if (inhabited.length > 0 && namespace !== undefined)
    throw refusedError({
      message: `the namespace ${namespace} is in use, so only a part of its objects would be deleted`,
      next: `to remove all of it: kubectl delete namespace ${namespace}`,
    })
  omit('inhabited', inhabited)
  if (!arranging.allowsUndecryptable) omit('undecryptable', await undecryptable(outside, remainingPuts()))
  const encryptionCautions = new Set(
    [...reasons].filter(([, reason]) => reason === 'undecryptable').map(([item]) => encryptionCaution(item)),
  )
  caution([...encryptionCautions])
  if (encryptionCautions.size > 0)
    caution(['decide on --allow-undecryptable now: operators may replace a missing Secret with a new one'])
  const addressConflicts = await takenServices(outside, remainingPuts())
  caution([...addressConflicts.values()])
  // The writes that replace a present object with another one of the same name.
  const replacing = (): HeldWrite[] =>
    remainingPuts().filter(({ presentUid, object }) => presentUid && presentUid !== object?.uid)
  const existingObjects = isWhole || replacing().length > 0 ? await readItems(root, presentSpool) : []
  if (isWhole) {
    omit('recreated', createdAgain(held, existingObjects))
    omit('taken', addressConflicts.keys())
    const unknownOwners = leaveOutOrphans(layersOf(puts).flat(), existingObjects, reasons)
    caution(
      unknownOwners.map(
        ({ kind, name }) =>
          `the owner ${printableName(`${kind} ${name}`)} is not among the selected keys: if it is missing, Kubernetes deletes what it owns`,
      ),
    )
  }
  caution(
    remainingPuts().flatMap(({ name, object }) =>
      object?.isRunning === true ? `the Job ${printableName(name)} had not ended then, so it runs again` : [],
    ),
  )
  const writtenKeys = new Set(held.flatMap((item) => (reasons.has(item) ? [] : [item.key.toString('latin1')])))
  const untouchedObjects = existingObjects.filter(({ key }) => !writtenKeys.has(key.toString('latin1')))
  remarks.disowned = disownedLines(new Set(replacing().flatMap(({ presentUid }) => presentUid ?? [])), untouchedObjects)
  caution(remarks.disowned)
  caution(stayingMarks(remainingPuts(), untouchedObjects))
  caution(stoppedPods(remainingPuts().filter(isMarkedNow)))
  if (remainingPuts().some(isWorkload)) caution(blockingWebhooks(remainingPuts(), await presentWebhooks(outside)))
  caution(
    await missingContainers(
      { ...outside, isWritten: (key) => writtenKeys.has(key.toString('latin1')) },
      remainingPuts(),
    ),
  )
  caution(await lostVolumes(outside, remainingPuts()))
  return reasons
}

/**
 * Whether this write would delete a bound PersistentVolumeClaim or change its UID. Kubernetes then releases the volume,
 * even while a Pod uses it.
 */
function releasesVolume({ resource, key, isDeletion, object }: HeldWrite, presentSpool: KeySpool): boolean {
  const value = resource === 'persistentvolumeclaims' ? presentSpool.valueOfKey(key) : undefined
  if (value === undefined) return false
  const present = storedObject(value)
  return present === undefined || (Boolean(present.volume) && (isDeletion || present.uid !== object?.uid))
}

/**
 * The namespaces that the restore would delete while objects stay in them. Those objects could not be changed any more,
 * and their Pods would keep running.
 */
function inhabitedNamespaces(held: readonly HeldWrite[], presentSpool: KeySpool, outside: Outside): HeldWrite[] {
  const deleted = held.filter(({ resource, isDeletion }) => isDeletion && resource === 'namespaces')
  if (deleted.length === 0) return []
  const untouchedKeys = presentSpool
    .entries()
    .filter(([, { hasLease }]) => !hasLease)
    .map(([id]) => presentSpool.ids.key(id))
    .filter((key) => !outside.isWritten(key))
  const inhabited = new Set(untouchedKeys.map((key) => objectLocation(outside.root, key)?.namespace))
  return deleted.filter(({ name }) => inhabited.has(name))
}

function encryptionCaution({ resource, encryption }: Item): string {
  const how = encryption === '' ? 'is unencrypted' : `begins with ${printableName(encryption)}`
  return `no present value of ${printableName(resource)} ${how}, and one that kube-apiserver cannot read would keep it from starting`
}
