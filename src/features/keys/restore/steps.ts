import type { KeySpool } from '../../../etcd/kv/spool.ts'
import { differences } from '../compare.ts'
import type { UndoFile } from './undo-file.ts'

/** One write. A missing value means that the key does not exist. */
export interface Step {
  key: Buffer
  /** The revision that the key must still have. 0 if it must not exist. */
  guard: number
  before: Buffer | undefined
  after: Buffer | undefined
}

/** The numbers of keys that differ, but get no write. */
export interface LeftOut {
  /** They had or have a lease. */
  leased: number
  /** They need `--overwrite`. */
  changed: number
  /** They need `--prune`. */
  created: number
  /** With `--undo`: they were written again after the restore. */
  rewritten: number
}

export function nothingLeftOut(): LeftOut {
  return { leased: 0, changed: 0, created: 0, rewritten: 0 }
}

/** The writes that lead from the present to the past. Counts the other differences in `leftOut`. */
export async function* restoreSteps(
  { old, now }: { old: KeySpool; now: KeySpool },
  { overwrite, prune }: { overwrite?: true; prune?: true },
  leftOut: LeftOut,
): AsyncGenerator<Step> {
  for await (const { kind, key, past, present, hasLease } of differences(old, now)) {
    if (hasLease) leftOut.leased++
    else if (kind === 'changed' && overwrite !== true) leftOut.changed++
    else if (kind === 'created' && prune !== true) leftOut.created++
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
export async function* undoSteps(file: UndoFile, now: KeySpool, leftOut: LeftOut): AsyncGenerator<Step> {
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
    else if (!isSame(value, before)) leftOut.rewritten++
  }
}

export function isSame(one: Buffer | undefined, other: Buffer | undefined): boolean {
  return one === undefined || other === undefined ? one === other : one.equals(other)
}

/** The size that a step adds to a request, where the key stands in the guard, the write and the read after a conflict. */
export function requestBytes({ key, after }: Step): number {
  return 3 * key.length + (after?.length ?? 0) + 48
}
