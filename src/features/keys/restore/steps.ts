import type { KeySpool } from '#etcd/kv/spool.ts'
import { compareSpools } from '../compare.ts'
import { kubernetesObject, objectText } from '../kubernetes/label.ts'
import { haveOtherUids, type StoredObject } from '../kubernetes/stored.ts'
import { firstOf } from '../selection.ts'
import { leaveOut, type Omissions } from './left-out.ts'
import type { Remarks, UndoFile } from './undo-file.ts'

/** One write. A missing value means that the key does not exist. */
export interface KeyWrite {
  key: Buffer
  /** The `modRevision` that the key must still have for the write to apply. 0 if the key must not exist. */
  guard: number
  before: Buffer | undefined
  after: Buffer | undefined
  /** The present Kubernetes object has a `deletionTimestamp`, which this write removes. Not saved in the undo file. */
  isMarkedNow?: boolean
  /** The Kubernetes object in the value, if that is parsed already. */
  object?: StoredObject | undefined
}

/** The past and the present keys that a restore compares, each in a temporary file (a spool). */
export interface States {
  old: KeySpool
  now: KeySpool
  /** The prefix under which kube-apiserver stores its objects. */
  root: string
  /** True with `--until`: the past state has only the keys of some deletions, and all other keys are ignored. */
  isPartial: boolean
}

/** The writes that lead from the present to the past. Adds the other differences to `remarks`. */
export async function* restoreSteps(
  { old: pastSpool, now: presentSpool, root, isPartial }: States,
  { overwrite, prune }: { overwrite?: true; prune?: true },
  remarks: Remarks,
): AsyncGenerator<KeyWrite> {
  const replaced: string[] = []
  const { differences } = await compareSpools(pastSpool, presentSpool, root)
  for await (const { kind, key, past, present, hasLease } of differences()) {
    if (kind === 'created' && isPartial) continue
    // A key with a lease belongs to the client that renews the lease.
    if (hasLease) leaveOut(remarks, 'leased', key)
    else if (kind === 'created' && prune !== true) leaveOut(remarks, 'created', key)
    else {
      const before = present && presentSpool.value(present)
      const after = past && pastSpool.value(past)
      if (kind !== 'changed' || overwrite === true)
        yield { key, guard: present?.modRevision ?? 0, before, after, isMarkedNow: kind === 'deleted' && !!present }
      else {
        leaveOut(remarks, 'changed', key)
        const object = before && after && haveOtherUids(before, after) && kubernetesObject(key, after, root)
        if (object) replaced.push(objectText(object))
      }
    }
  }
  if (replaced.length > 0)
    remarks.cautions.push(`not only changed, but created again with another UID: ${firstOf(replaced, 8).join(', ')}`)
}

/** The writes that undo an earlier restore. Skips the keys that a client has written since then. */
export async function* undoSteps(
  file: UndoFile,
  presentSpool: KeySpool,
  omissions: Omissions,
): AsyncGenerator<KeyWrite> {
  // `sent` is the number of steps that the restore has sent, and `outcomes` has the revision of each write.
  const { sent, outcomes } = await file.progress()
  for await (const { index, key, before, after } of file.steps()) {
    const revision = outcomes.get(index)
    // Skip the steps that were never sent, and those that were not applied because of a conflict (revision 0).
    if (index >= sent || revision === 0) continue
    const present = presentSpool.get(key)
    const value = present && presentSpool.value(present)
    // If the run was killed before it got the answer, only the value shows that the write was applied.
    const isUntouched = isSame(value, after) && present?.hasLease !== true
    // If the revision of the write is known, the key must also still have that revision.
    if (isUntouched && (present === undefined || present.modRevision === (revision ?? present.modRevision)))
      yield { key, guard: present?.modRevision ?? 0, before: value, after: before }
    else if (!isSame(value, before)) leaveOut(omissions, 'rewritten', key)
  }
}

export function isSame(one: Buffer | undefined, other: Buffer | undefined): boolean {
  return one === undefined || other === undefined ? one === other : one.equals(other)
}

/**
 * The bytes that a step adds to a request. The key appears three times: in the guard, the write and the read after a
 * conflict.
 */
export function requestBytes({ key, after }: KeyWrite): number {
  return 3 * key.length + (after?.length ?? 0) + 48
}
