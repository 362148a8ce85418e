import { setTimeout as sleep } from 'node:timers/promises'

import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import type { TxnAnswer } from '#etcd/kv/messages.ts'
import type { KeyValue, Transaction, Write } from '#etcd/kv/model.ts'
import { NumberMap } from '#etcd/kv/number-map.ts'
import { gainsMark } from '../kubernetes/stored.ts'
import { isSame, requestBytes } from './steps.ts'
import type { ProgressEntry, NumberedStep, UndoFile } from './undo-file.ts'

/** The limits for one transaction, within every member's `--max-txn-ops` and `--max-request-bytes`. */
export interface Limits {
  operations: number
  requestBytes: number
}

export interface Writing {
  kv: Pick<KvClient, 'txn' | 'put' | 'range'>
  limits: Limits
  signal: AbortSignal
}

export interface Hooks {
  /** Receives the number of steps that this run has finished. */
  onProgress: (done: number) => void
  /** A plan may have pauses between its steps, so that Kubernetes can catch up. This runs after the first pause. */
  afterFirstPause?: () => Promise<void>
}

export interface WriteResult {
  /** Also counts the writes of earlier runs. */
  written: number
  /**
   * The keys that were left alone, in this run or an earlier one, because a client has written them since the planning.
   */
  conflicts: Buffer[]
  /** The keys that etcd has rejected for their size. */
  tooLarge: Buffer[]
}

/**
 * The number of parallel transactions: enough to hide the latency, and few enough to leave the cluster to its clients.
 */
const inFlight = 4
/** How long to retry a write. This is enough for an election, or for a member to catch up. */
const patienceMs = 60_000

/**
 * Writes the steps of `keys restore` that have no outcome yet. A step is one put or delete. Its guard is the
 * `modRevision` that the key had when the restore was planned, so that no later write of a client is overwritten.
 * `file` lists the steps, and records each outcome: the revision of the write, or 0 if another client was faster.
 */
export async function writeSteps(file: UndoFile, writing: Writing & Hooks): Promise<WriteResult> {
  const { sent: sentByEarlierRuns, outcomes, conflicts: earlierConflicts, remarks } = await file.progress()
  const stepsAfterPause = new Set(remarks.pauses)
  const result: WriteResult = {
    written: outcomes.values().reduce((count, revision) => count + Math.sign(revision), 0),
    conflicts: [],
    tooLarge: [],
  }
  if (earlierConflicts.size > 0)
    for await (const { index, key } of file.steps())
      if (earlierConflicts.has(index) && outcomes.get(index) === 0) result.conflicts.push(key)
  const batches = batchesOf(file.steps(), outcomes, stepsAfterPause, writing.limits)
  let done = 0
  await file.recording(async (record) => {
    const work = async (): Promise<void> => {
      // If one worker fails, it ends the generator for all.
      for await (const batch of batches) {
        // `remarks.pauses` has a step's index once for each second to wait before it, so that Kubernetes can catch up.
        const seconds = remarks.pauses?.filter((index) => index === batch[0]?.index).length
        if (seconds) await sleep(1000 * seconds)
        writing.signal.throwIfAborted()
        if (seconds && batch[0]?.index === remarks.pauses?.[0]) await writing.afterFirstPause?.()
        // Record this before the request, so that a later run knows which steps may have been applied.
        await record({ sent: (batch.at(-1)?.index ?? 0) + 1 })
        await writeBatch({ ...writing, record, result }, batch, sentByEarlierRuns)
        writing.onProgress((done += batch.length))
      }
    }
    // A plan with `pauses` must be written in order. It gets one worker, as etcd applies overlapping requests in any
    // order.
    const workers = await Promise.allSettled(Array.from({ length: remarks.pauses === undefined ? inFlight : 1 }, work))
    for (const worker of workers) if (worker.status === 'rejected') throw worker.reason
  })
  return result
}

/** Writes steps a second time, and returns their indexes. A step whose new guard fails keeps its first outcome. */
export async function writeAgain(
  file: UndoFile,
  steps: readonly NumberedStep[],
  writing: Writing,
): Promise<Set<number>> {
  const written = new Set<number>()
  const result: WriteResult = { written: 0, conflicts: [], tooLarge: [] }
  await file.recording(async (recordAny) => {
    const record = async (entry: ProgressEntry): Promise<void> => {
      if (!('revision' in entry) || entry.revision === 0) return
      await recordAny(entry)
      for (const index of entry.indexes) written.add(index)
    }
    for await (const batch of batchesOf(steps, new NumberMap(), new Set(), writing.limits))
      await writeBatch({ ...writing, record, result }, batch, 0)
  })
  return written
}

/** The size limit for a batch, which is the steps of one transaction. A larger step is sent alone. */
export function batchBytesOf(limits: Limits): number {
  return Math.min(512 * 1024, 0.9 * limits.requestBytes)
}

async function* batchesOf(
  steps: AsyncIterable<NumberedStep> | Iterable<NumberedStep>,
  outcomes: NumberMap,
  stepsAfterPause: ReadonlySet<number>,
  limits: Limits,
): AsyncGenerator<NumberedStep[]> {
  const maxBytes = batchBytesOf(limits)
  let batch: NumberedStep[] = []
  let sizeBytes: number = 0
  for await (const step of steps) {
    if (outcomes.has(step.index)) continue
    const isFull = batch.length >= limits.operations || sizeBytes + requestBytes(step) > maxBytes
    if (batch.length > 0 && (isFull || stepsAfterPause.has(step.index))) {
      yield batch
      ;[batch, sizeBytes] = [[], 0]
    }
    batch.push(step)
    sizeBytes += requestBytes(step)
  }
  if (batch.length > 0) yield batch
}

interface Run extends Writing {
  record: (entry: ProgressEntry) => Promise<void>
  result: WriteResult
}

/**
 * Writes a batch as one transaction, and repeats it without the steps whose guards fail. The steps with an index below
 * `uncertainBelow` may have been applied already, by a request whose answer was lost.
 */
async function writeBatch(run: Run, batch: readonly NumberedStep[], uncertainBelow: number): Promise<void> {
  const { kv, record, result, signal } = run
  const deadlineMs = performance.now() + patienceMs
  for (let steps = batch; steps.length > 0;) {
    let answer: TxnAnswer
    try {
      answer = await send(kv, steps)
    } catch (error) {
      if (failedWith(error, 'too-large')) return writeHalves(run, steps, uncertainBelow)
      if (!failedWith(error, 'unavailable') || performance.now() > deadlineMs) throw error
      // The failed request may have been applied, so all steps of this batch are uncertain now.
      uncertainBelow = Infinity
      await sleep(500)
      signal.throwIfAborted()
      continue
    }
    if (answer.succeeded) {
      result.written += steps.length
      return record({ revision: answer.revision, indexes: steps.map(({ index }) => index) })
    }
    steps = await withoutConflicts(run, steps, answer, uncertainBelow)
  }
}

/**
 * Sends the steps as one transaction. A value that is too large for a transaction is sent as a plain put: its guard is
 * checked before the put, and again in the history afterwards.
 */
async function send(kv: Writing['kv'], steps: readonly NumberedStep[]): Promise<TxnAnswer> {
  const transaction = transactionOf(steps)
  try {
    return await kv.txn(transaction)
  } catch (error) {
    const [step] = steps
    if (!failedWith(error, 'too-large') || steps.length > 1 || step?.after === undefined) throw error
    const { key, guard, after } = step
    const checked = await kv.txn({ ...transaction, writes: [] })
    if (!checked.succeeded) return checked
    const revision = await kv.put(key, after)
    const { kvs: previous } = await kv.range({ key }, { revision: revision - 1 })
    const [replaced] = previous
    if ((replaced?.modRevision ?? 0) === guard) return { succeeded: true, revision, found: [] }
    // Another client has written between the check and the put, and its write must stay.
    const write: Write = replaced === undefined ? { type: 'delete', key } : { type: 'put', ...replaced }
    await kv.txn({ guards: [{ key, modRevision: revision }], writes: [write] }).catch((failure: unknown) => {
      if (!failedWith(failure, 'too-large') || replaced === undefined) throw failure
      return kv.put(key, replaced.value)
    })
    return { succeeded: false, revision, found: previous }
  }
}

/** Splits a batch that etcd has rejected as too large, since a member may have lower limits than its settings show. */
async function writeHalves(run: Run, steps: readonly NumberedStep[], uncertainBelow: number): Promise<void> {
  if (steps.length === 1) return void run.result.tooLarge.push(...steps.map(({ key }) => key))
  await writeBatch(run, steps.slice(0, steps.length >> 1), uncertainBelow)
  await writeBatch(run, steps.slice(steps.length >> 1), uncertainBelow)
}

/** Records the steps whose guards have failed, and returns the others. */
async function withoutConflicts(
  { record, result }: Run,
  batch: readonly NumberedStep[],
  answer: TxnAnswer,
  uncertainBelow: number,
): Promise<NumberedStep[]> {
  const presentByKey = new Map(answer.found.map((each) => [each.key.toString('latin1'), each]))
  const presentOf = ({ key }: NumberedStep) => presentByKey.get(key.toString('latin1'))
  const steps = batch.map((step) => withNewGuard(step, presentOf(step)))
  const guardHolds = (step: NumberedStep): boolean => (presentOf(step)?.modRevision ?? 0) === step.guard
  const conflicts: NumberedStep[] = []
  const failedByOutcome = Map.groupBy(
    steps.filter((step) => !guardHolds(step)),
    (step) => {
      const present = presentOf(step)
      const isAsWanted = isSame(present?.value, step.after) && !present?.lease
      if (!isAsWanted) conflicts.push(step)
      // If the key has the wanted value and an earlier request may have written it, count it as our write.
      return isAsWanted && step.index < uncertainBelow ? (present?.modRevision ?? answer.revision) : 0
    },
  )
  result.conflicts.push(...conflicts.map(({ key }) => key))
  if (conflicts.length > 0) await record({ conflicts: conflicts.map(({ index }) => index) })
  for (const [revision, group] of failedByOutcome) {
    if (revision > 0) result.written += group.length
    await record({ revision, indexes: group.map(({ index }) => index) })
  }
  return steps.filter(guardHolds)
}

/**
 * A step may cancel the deletion of a Kubernetes object. If Kubernetes has continued that deletion since the planning,
 * the guard fails although no client has written anything worth keeping. Returns such a step with a current guard.
 */
function withNewGuard(step: NumberedStep, present: KeyValue | undefined): NumberedStep {
  const { before, after } = step
  // A step cancels a deletion if the value that it replaces has a `deletionTimestamp`, and the restored one has none.
  if (before === undefined || after === undefined || !gainsMark(after, before)) return step
  return present === undefined || gainsMark(after, present.value) ? { ...step, guard: present?.modRevision ?? 0 } : step
}

function transactionOf(steps: readonly NumberedStep[]): Transaction {
  return {
    guards: steps.map(({ key, guard }) => ({ key, modRevision: guard })),
    writes: steps.map(({ key, after }) => (after ? { type: 'put', key, value: after } : { type: 'delete', key })),
    // If a guard fails, these keys are read instead, and come back in `found`.
    otherwise: steps.map(({ key }) => key),
  }
}
