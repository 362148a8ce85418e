import type { KeySpool } from '#etcd/kv/spool.ts'
import { differences } from '../compare.ts'
import { leaveOut, type Omissions } from './left-out.ts'
import type { UndoFile } from './undo-file.ts'

/** One write. A missing value means that the key does not exist. */
export interface KeyWrite {
  key: Buffer
  /** The revision that the key must still have. 0 if it must not exist. */
  guard: number
  before: Buffer | undefined
  after: Buffer | undefined
}

/** The writes that lead from the present to the past. Adds the other differences to `omissions`. */
export async function* restoreSteps(
  { old, now }: { old: KeySpool; now: KeySpool },
  { overwrite, prune }: { overwrite?: true; prune?: true },
  omissions: Omissions,
): AsyncGenerator<KeyWrite> {
  for await (const { kind, key, past, present, hasLease } of differences(old, now)) {
    if (hasLease) leaveOut(omissions, 'leased', key)
    else if (kind === 'changed' && overwrite !== true) leaveOut(omissions, 'changed', key)
    else if (kind === 'created' && prune !== true) leaveOut(omissions, 'created', key)
    else
      yield {
        key,
        guard: present?.modRevision ?? 0,
        before: present && now.value(present),
        after: past && old.value(past),
      }
  }
}

/** The writes that reverse those of an earlier restore, for the keys that are still as it has left them. */
export async function* undoSteps(file: UndoFile, now: KeySpool, omissions: Omissions): AsyncGenerator<KeyWrite> {
  const { sent, outcomes } = await file.progress()
  for await (const { index, key, before, after } of file.steps()) {
    const revision = outcomes.get(index)
    if (index >= sent || revision === 0) continue
    const present = now.get(key)
    const value = present && now.value(present)
    // If the run was killed before it got the answer, only the value shows that the write was applied.
    const isUntouched = isSame(value, after) && present?.hasLease !== true
    if (isUntouched && (present === undefined || present.modRevision === (revision ?? present.modRevision)))
      yield { key, guard: present?.modRevision ?? 0, before: value, after: before }
    else if (!isSame(value, before)) leaveOut(omissions, 'rewritten', key)
  }
}

export function isSame(one: Buffer | undefined, other: Buffer | undefined): boolean {
  return one === undefined || other === undefined ? one === other : one.equals(other)
}

/**
 * The size that a step adds to a request, where the key stands in the guard, the write and the read after a conflict.
 */
export function requestBytes({ key, after }: KeyWrite): number {
  return 3 * key.length + (after?.length ?? 0) + 48
}
