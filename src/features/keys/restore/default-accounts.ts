import pLimit from 'p-limit'

import { failedWith } from '#etcd/kv/errors.ts'
import { isDefaultAccount, keyAt, objectLocation } from '../kubernetes/layout.ts'
import { gainsMark, haveOtherUids, markedObject } from '../kubernetes/stored.ts'
import type { NumberedStep, UndoFile } from './undo-file.ts'
import { writeAgain, type Writing } from './write.ts'

/** The ServiceAccount `default` of a namespace whose deletion the restore has cancelled. */
interface Account {
  step: NumberedStep
  /** The revision at which the restore has written the account. */
  revision: number
  namespace: { key: Buffer; value: Buffer }
}

/**
 * Writes the ServiceAccount `default` again if Kubernetes has deleted it during the restore, and returns those keys.
 * This can happen when a restore cancels the deletion of a namespace. Kubernetes empties a namespace in passes, and
 * checks its `deletionTimestamp` only at the beginning of each. The restore pauses until the last pass has ended, but
 * must write the account before that pause, or the active namespace would get a new one. So that pass may delete the
 * account. Call this before the workloads are written, because the token of a Pod is bound to the UID of its account.
 */
export async function keepDefaultAccounts(file: UndoFile, root: string, writing: Writing): Promise<Buffer[]> {
  const written = new Map<number, Buffer>()
  const accounts = await writtenAccounts(file, root)
  // Try twice: the transaction's guard fails if Kubernetes creates a new account at that moment.
  for (let tries = 0; tries < 2; tries++) {
    const remaining = accounts.filter(({ step }) => !written.has(step.index))
    const lost = (
      await pLimit(8).map(remaining, (account) => stepIfLost(writing.kv, account).catch(skipIfUnavailable))
    ).flat()
    if (lost.length === 0) break
    const done = await writeAgain(file, lost, writing)
    for (const { index, key } of lost) if (done.has(index)) written.set(index, key)
  }
  return [...written.values()]
}

async function writtenAccounts(file: UndoFile, root: string): Promise<Account[]> {
  const { outcomes } = await file.progress()
  const steps = new Map<string, NumberedStep>()
  const cancelled = new Map<string, Buffer>()
  for await (const step of file.steps()) {
    const { index, key, before, after } = step
    const location = objectLocation(root, key)
    // An outcome is the revision at which the step was written, or 0 if it was not.
    if (!outcomes.get(index) || location === undefined || after === undefined) continue
    if (isDefaultAccount(location)) steps.set(location.namespace ?? '', step)
    // The write has replaced a namespace that was marked for deletion with its unmarked state.
    if (location.resource === 'namespaces' && before && gainsMark(after, before)) cancelled.set(location.name, after)
  }
  return [...cancelled].flatMap(([name, value]) => {
    const step = steps.get(name)
    const namespace = { key: keyAt(root, `namespaces/${name}`), value }
    return step === undefined ? [] : [{ step, revision: outcomes.get(step.index) ?? 0, namespace }]
  })
}

/**
 * If the restored account was deleted, or replaced with a new one, returns its write with a new guard: the
 * `modRevision` that the key must still have for the write to apply.
 */
async function stepIfLost(kv: Writing['kv'], { step, revision, namespace }: Account): Promise<NumberedStep[]> {
  const [account] = (await kv.range({ key: step.key })).kvs
  if (account !== undefined && account.createRevision <= revision) return []
  // A client may have deleted the namespace again.
  const [present] = (await kv.range({ key: namespace.key })).kvs
  if (present === undefined || markedObject(present.value) || haveOtherUids(namespace.value, present.value)) return []
  return [{ ...step, guard: account?.modRevision ?? 0 }]
}

/** An election must not end the restore here. The final check reports an account that is lost. */
function skipIfUnavailable(error: unknown): NumberedStep[] {
  if (!failedWith(error, 'unavailable')) throw error
  return []
}
