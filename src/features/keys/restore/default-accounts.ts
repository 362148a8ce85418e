import pLimit from 'p-limit'

import { failedWith } from '#etcd/kv/errors.ts'
import { isDefaultAccount, keyAt, placeOf } from '../kubernetes/layout.ts'
import { gainsMark, haveOtherUids, markedObject } from '../kubernetes/stored.ts'
import type { NumberedStep, UndoFile } from './undo-file.ts'
import { writeAgain, type Writing } from './write.ts'

/** The default account of a namespace whose deletion the restore has cancelled. */
interface Account {
  step: NumberedStep
  /** The revision at which the restore has written the account. */
  revision: number
  namespace: { key: Buffer; value: Buffer }
}

/**
 * Kubernetes empties a namespace in passes, and reads the mark only at the beginning of each. A restore waits out the
 * last pass, but must write the default account before that pause: an active namespace would get a new one. So the pass
 * may delete the account, and this writes it again. Returns the keys.
 *
 * Call it only before the workloads are written, because the token of a Pod is bound to the UID of its account.
 */
export async function keepDefaultAccounts(file: UndoFile, root: string, writing: Writing): Promise<Buffer[]> {
  const written = new Map<number, Buffer>()
  const accounts = await writtenAccounts(file, root)
  // The first guard fails if Kubernetes creates the new account just then.
  for (let tries = 0; tries < 2; tries++) {
    const left = accounts.filter(({ step }) => !written.has(step.index))
    const lost = (
      await pLimit(8).map(left, (account) => stepIfLost(writing.kv, account).catch(skipIfUnavailable))
    ).flat()
    if (lost.length === 0) break
    const done = await writeAgain(file, lost, writing)
    for (const { index, key } of lost) if (done.has(index)) written.set(index, key)
  }
  return [...written.values()]
}

async function writtenAccounts(file: UndoFile, root: string): Promise<Account[]> {
  const { outcomes } = await file.progress()
  const [steps, cancelled] = [new Map<string, NumberedStep>(), new Map<string, Buffer>()]
  for await (const step of file.steps()) {
    const { index, key, before, after } = step
    const place = placeOf(root, key)
    if (!outcomes.get(index) || place === undefined || after === undefined) continue
    if (isDefaultAccount(place)) steps.set(place.namespace ?? '', step)
    if (place.resource === 'namespaces' && before && gainsMark(after, before)) cancelled.set(place.name, after)
  }
  return [...cancelled].flatMap(([name, value]) => {
    const step = steps.get(name)
    const namespace = { key: keyAt(root, `namespaces/${name}`), value }
    return step === undefined ? [] : [{ step, revision: outcomes.get(step.index) ?? 0, namespace }]
  })
}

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
