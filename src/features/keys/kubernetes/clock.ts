// etcd's history has no timestamps. This file derives the times of revisions from those in Kubernetes objects.
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { prefixRange, type KeyValue } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { keyAt } from './layout.ts'
import { storedObject, type StoredObject } from './stored.ts'

/**
 * Adds a time mark (a revision and its time) for a write, if the object shows when it was written. The writes must come
 * in their order.
 */
export function addTimeMark(marks: TimeMark[], write: KeyValue, object: StoredObject | undefined): void {
  // A restored object has old timestamps. Only an earlier mark with a later time reveals that, so the first mark must
  // come from a Lease.
  const timeMs = renewalMs(write, object) ?? (marks.length > 0 ? beginningMs(write, object) : undefined)
  if (timeMs !== undefined && timeMs > (marks.at(-1)?.timeMs ?? 0)) marks.push({ revision: write.modRevision, timeMs })
}

/** Finds the marks just before a time in etcd's history, by a binary search over the renewals of Leases. */
export async function timeMarksAround(kv: KvClient, root: string, timeMs: number): Promise<TimeMark[]> {
  const { revision: newest } = await kv.head()
  if ((await lastRenewal(kv, root, newest)) === undefined) return []
  let early = 1
  let late = newest + 1
  let before: TimeMark | undefined
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2)
    const mark = await lastRenewal(kv, root, middle)
    if (mark !== undefined && mark.timeMs > timeMs) late = middle
    else [early, before] = [middle, mark]
  }
  if (before === undefined) return []
  const marks = [before]
  if (newest - before.revision > cheapWatchRevisions) return marks
  try {
    for await (const events of kv.events(before.revision + 1, early))
      for (const event of events) addTimeMark(marks, event, storedObject(event.value))
  } catch (error) {
    if (!failedWith(error, 'compacted')) throw error
  }
  return marks
}

/** A watch makes the member read all later revisions, so watch only this far back. */
const cheapWatchRevisions = 50_000

/**
 * The latest renewal of a Lease of the control plane as of this revision. Returns undefined for a compacted revision.
 */
async function lastRenewal(kv: KvClient, root: string, revision: number): Promise<TimeMark | undefined> {
  const marks: TimeMark[] = []
  try {
    const { kvs } = await kv.range(prefixRange(keyAt(root, 'leases/kube-system/')), { revision, limit: 500 })
    for (const lease of kvs) {
      const timeMs = renewalMs(lease, storedObject(lease.value))
      if (timeMs !== undefined) marks.push({ revision: lease.modRevision, timeMs })
    }
  } catch (error) {
    if (!failedWith(error, 'compacted')) throw error
  }
  return marks.toSorted((a, b) => a.timeMs - b.timeMs).at(-1)
}

/**
 * The renewal time of a Lease of the control plane. Node Leases are ignored: any of many nodes may have a wrong clock.
 */
function renewalMs({ version }: KeyValue, object: StoredObject | undefined): number | undefined {
  // Version 1 is the creation of the key, and no renewal.
  if (object?.namespace !== 'kube-system' || version === 1) return undefined
  return /^(kube-controller-manager$|kube-scheduler$|(kube-)?apiserver-)/.test(object.name)
    ? object.renewedMs
    : undefined
}

/** The latest time at which the object was created or marked for deletion. Kubernetes rounds these down to seconds. */
function beginningMs({ version }: KeyValue, object: StoredObject | undefined): number | undefined {
  // `markedMs` is the `deletionTimestamp`, which lies at the end of the grace period.
  if (object?.markedMs !== undefined) return object.markedMs - 1000 * object.graceS + 999
  return version === 1 && object?.createdMs !== undefined ? object.createdMs + 999 : undefined
}
