// Finds the keys that a deletion in Kubernetes has removed, and those that it may still remove. Kubernetes first
// "marks" an object with a `deletionTimestamp`. The deletion then spreads to its dependents, and from a "container" (a
// namespace or a CRD) to the objects in it. A spool is a temporary file with the keys of one revision.
import { KeyMap } from '#etcd/kv/key-map.ts'
import { isInRange } from '#etcd/kv/model.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { firstOf, type Selection } from '../selection.ts'
import { itemOf, readItems, itemText, type Item } from './items.ts'
import { containersOf, keyAt } from './layout.ts'
import { isRoutine, losingOwners, recordedRelease, withDependents } from './links.ts'
import { isMarkedSince } from './marks.ts'
import { haveOtherUids, isMarked, markedObject } from './stored.ts'

/**
 * For `keys restore --until`, which undoes only the deletions that began between the past state and a `later` one.
 * Reduces `pastSpool`, the keys to restore, to these objects and their dependents. Returns cautions for the user.
 */
export async function keepOnlyDeleted(
  { root, range }: Selection,
  pastSpool: KeySpool,
  later: KeySpool,
): Promise<string[]> {
  const items = await readItems(root, pastSpool)
  const isDeletedLater = (item: Item): boolean => {
    const before = pastSpool.valueOfKey(item.key)
    const after = later.valueOfKey(item.key)
    if (before === undefined || after === undefined) return true
    if (before.equals(after)) return false
    // Helm's Secret of a release may be encrypted, which hides its mark. So count any change as the start of its
    // deletion. If the Secret still exists, the restore treats it as merely changed.
    if (item.object === undefined && recordedRelease(item) !== undefined) return true
    return haveOtherUids(before, after) || isMarkedSince(root, item.key, pastSpool, later)
  }
  // Leave out what was already being deleted in the past state: by its own mark, or through its namespace, CRD or
  // owners.
  const markedInPast = new Set(items.filter(({ object }) => object?.markedMs !== undefined).map(nameOf))
  const unmarked = items.filter((item) => !markedInPast.has(nameOf(item)))
  const inLiveContainers = unmarked.filter(
    (item) => !containersOf(root, item).some((key) => markedInPast.has(key.toString('latin1'))),
  )
  const losingOwnersAlready = losingOwners(items, isInRange(range, keyAt(root, '')))
  // "Routine" objects are those that controllers delete all the time, such as the Pods of a rollout.
  const deletedLater = new Set(unmarked.filter((item) => !isRoutine(item) && isDeletedLater(item)).map(nameOf))
  const deletedDirectly = new Set(
    inLiveContainers.filter((item) => deletedLater.has(nameOf(item)) && !losingOwnersAlready.has(item)).map(nameOf),
  )
  const withLinks = inLiveContainers.map((item) => withLaterLinks(root, item, pastSpool, later))
  const toRestore = new Set(
    [
      ...withDependents(
        withLinks.filter((item) => deletedDirectly.has(nameOf(item))),
        withLinks,
        (item) => later.get(item.key) !== undefined && deletedLater.has(nameOf(item)),
      ),
    ].map(nameOf),
  )
  const objectNames = new Set(items.map(nameOf))
  // A key that is no Kubernetes object is restored only if it is missing in the later state.
  for (const [id] of pastSpool.entries()) {
    const key = pastSpool.ids.key(id)
    const name = key.toString('latin1')
    if (objectNames.has(name) ? !toRestore.has(name) : later.byId(id) !== undefined) pastSpool.delete(key)
  }
  const stayDeleted = unmarked
    .filter((item) => deletedLater.has(nameOf(item)) && !toRestore.has(nameOf(item)))
    .map(itemText)
  if (stayDeleted.length === 0) return []
  return [
    `these objects stay deleted, because the deletion of their namespace, CRD or owner began earlier: ${firstOf(stayDeleted, 5).join(', ')}`,
  ]
}

/**
 * Prefers the later state of an object, which shows whether it still has its owners, and whether it orphans its
 * dependents.
 */
function withLaterLinks(root: string, item: Item, pastSpool: KeySpool, later: KeySpool): Item {
  if (pastSpool.get(item.key)?.modRevision === later.get(item.key)?.modRevision) return item
  const changed = itemOf(root, item.key, later.valueOfKey(item.key))
  return changed !== undefined && changed.object?.uid === item.object?.uid ? changed : item
}

/** The keys of the past state that still exist, by what a deletion in progress may do to them. */
export interface Risk {
  /** The keys that must still exist after the restore, with their revisions. */
  standing: KeyMap
  /** The keys that are about to be deleted: marked objects, and Pods whose owner is deleted. */
  going: Set<string>
  /** The marked Pods without an owner, with the time by which their kubelet has deleted them. */
  stopping: Map<string, number>
  /** True if the missing keys may be the beginning of a longer deletion. */
  mayContinue: boolean
}

/** Sorts the keys that exist both in the past and now, so that a restore can wait for a deletion in progress to end. */
export async function keysAtRisk(root: string, pastSpool: KeySpool | undefined, presentSpool: KeySpool): Promise<Risk> {
  const risk: Risk = {
    standing: new KeyMap(presentSpool.ids),
    going: new Set(),
    stopping: new Map(),
    mayContinue: false,
  }
  let missingCount = 0
  for (const [id, { hasLease }] of pastSpool?.entries() ?? []) {
    const present = presentSpool.byId(id)
    if (hasLease || present?.hasLease === true) continue
    if (present === undefined) missingCount++
    else risk.standing.byId.set(id, present.modRevision)
  }
  if (pastSpool === undefined || risk.standing.size === 0) return risk
  const items = await readItems(root, pastSpool)
  // Only the marks of `items` matter, so the present values need not be read if there are none.
  const marked = items.length === 0 ? [] : await readItems(root, presentSpool, markedObject)
  const markedNow = new Map(marked.map((item) => [nameOf(item), item.object]))
  const isDeleted = (item: Item): boolean =>
    presentSpool.get(item.key) === undefined || (markedNow.has(nameOf(item)) && !isMarked(item.object))
  // The objects that were deleted or marked since then, except routinely by controllers, and all that depends on them.
  const doomed = withDependents(
    items.filter((item) => !isRoutine(item) && isDeleted(item)),
    items,
  )
  for (const item of items) {
    const name = nameOf(item)
    if (!risk.standing.has(item.key)) continue
    const isRoutinePod = item.resource === 'pods' && isRoutine(item)
    if (doomed.has(item)) risk.mayContinue = true
    // Do not expect a key to stay if it is marked, or if a controller may delete it in its normal work. Among the
    // doomed objects, the latter applies only to Pods.
    if (doomed.has(item) ? markedNow.has(name) || isRoutinePod : markedNow.has(name) || isRoutine(item)) {
      risk.standing.delete(item.key)
      if (doomed.has(item)) risk.going.add(name)
    }
    // The restore must wait until a marked Pod is deleted: a kubelet does not restart a Pod that it has begun to stop,
    // unless the Pod was deleted in between. `markedMs` is the end of its grace period.
    const endMs = item.resource === 'pods' && !isRoutinePod ? markedNow.get(name)?.markedMs : undefined
    if (endMs !== undefined) risk.stopping.set(name, endMs + 5000)
  }
  // Several missing keys beside remaining ones may also be a client that deletes them one by one.
  risk.mayContinue ||= missingCount > 1 && risk.standing.size > 0
  return risk
}

function nameOf({ key }: Item): string {
  return key.toString('latin1')
}
