import type { KeySpool } from '#etcd/kv/spool.ts'
import { firstOf } from '../selection.ts'
import { itemOf, itemText } from './items.ts'
import { containersOf, objectLocation } from './layout.ts'
import { recordedRelease } from './links.ts'
import { encryptionOf, gainsMark } from './stored.ts'

/** True if the object of a key has got its mark for deletion (`deletionTimestamp`) between two states. */
export function isMarkedSince(root: string, key: Buffer, before: KeySpool, after: KeySpool): boolean {
  const hasGainedMark = (each: Buffer): boolean => {
    const earlier = before.valueOfKey(each)
    const later = after.valueOfKey(each)
    return earlier !== undefined && later !== undefined && gainsMark(earlier, later)
  }
  const location = objectLocation(root, key)
  const value = after.valueOfKey(key)
  if (location === undefined || value === undefined || encryptionOf(value) === '') return hasGainedMark(key)
  // Encryption hides the mark. Assume one if the value has changed while its namespace or CRD is being deleted.
  return (
    before.get(key)?.modRevision !== after.get(key)?.modRevision && containersOf(root, location).some(hasGainedMark)
  )
}

/**
 * Names the deleted, encrypted objects whose last write before `revision` may be their mark. An earlier value is not
 * chosen automatically, because that would silently lose the write if it was an ordinary one.
 */
export function hiddenMarks(root: string, pastSpool: KeySpool, revision: number, presentSpool: KeySpool): string[] {
  const isDeleted = (key: Buffer): boolean =>
    pastSpool.get(key) !== undefined &&
    (presentSpool.get(key) === undefined || isMarkedSince(root, key, pastSpool, presentSpool))
  const suspects = pastSpool
    .entries()
    .filter(([id, { modRevision }]) => revision - modRevision < recentRevisions && presentSpool.byId(id) === undefined)
    .filter(([, spooled]) => encryptionOf(pastSpool.value(spooled)) !== '')
    .toArray()
    .toSorted(([, a], [, b]) => b.modRevision - a.modRevision)
    .flatMap(([id, spooled]) => {
      const item = itemOf(root, pastSpool.ids.key(id), pastSpool.value(spooled))
      // Two cases need no warning: `keys log` finds Helm's mark, and a namespace or CRD is marked before its objects.
      if (item === undefined || recordedRelease(item) !== undefined || containersOf(root, item).some(isDeleted))
        return []
      return `${itemText(item)} (--revision ${spooled.modRevision - 1})`
    })
  if (suspects.length === 0) return []
  return [
    `encryption hides whether the last write was a mark for deletion; if such an object has a finalizer, restore the revision before that write: ${firstOf(suspects, 5).join(', ')}`,
  ]
}

/** Only a write this close before the restored revision is suspected of being a mark. */
const recentRevisions = 1000
