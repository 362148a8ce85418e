import { setTimeout as sleep } from 'node:timers/promises'

import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import type { TxnAnswer } from '#etcd/kv/messages.ts'
import type { KeyValue, Transaction, Write } from '#etcd/kv/model.ts'
import { gainsMark } from '../kubernetes/stored.ts'
import { isSame, requestBytes } from './steps.ts'
import type { Entry, NumberedStep, UndoFile } from './undo-file.ts'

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
  /** The steps after the first pause wait for it. */
  afterFirstPause?: () => Promise<void>
}

export interface Written {
  /** Also counts the writes of earlier runs. */
  written: number
  /**
   * The keys that another client has written since the comparison, also those of earlier runs. They were left as they
   * are.
   */
  conflicts: Buffer[]
  /** The keys that etcd has rejected for their size. */
  tooLarge: Buffer[]
}

/** Enough to hide the latency of the connection, and few enough to leave the cluster to its clients. */
const inFlight = 4
/** How long to retry a write. This is enough for an election, or for a member to catch up. */
const patienceMs = 60_000

/** Writes the steps that have no outcome yet, in guarded transactions, and records each outcome in the file. */
export async function writeSteps(file: UndoFile, writing: Writing & Hooks): Promise<Written> {
  const { sent, outcomes, conflicts, remarks } = await file.progress()
  const pauses = new Set(remarks.pauses)
  const result: Written = { written: [...outcomes.values()].filter(Boolean).length, conflicts: [], tooLarge: [] }
  if (conflicts.size > 0)
    for await (const { index, key } of file.steps())
      if (conflicts.has(index) && outcomes.get(index) === 0) result.conflicts.push(key)
  const batches = batchesOf(file.steps(), outcomes, pauses, writing.limits)
  let done = 0
  await file.recording(async (record) => {
    const work = async (): Promise<void> => {
      // If one worker fails, it ends the generator for all.
      for await (const batch of batches) {
        const seconds = remarks.pauses?.filter((index) => index === batch[0]?.index).length
        if (seconds) await sleep(1000 * seconds)
        writing.signal.throwIfAborted()
        if (seconds && batch[0]?.index === remarks.pauses?.[0]) await writing.afterFirstPause?.()
        await record({ sent: (batch.at(-1)?.index ?? 0) + 1 })
        await writeBatch({ ...writing, record, result }, batch, sent)
        writing.onProgress((done += batch.length))
      }
    }
    // etcd applies overlapping requests in any order.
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
  const result: Written = { written: 0, conflicts: [], tooLarge: [] }
  await file.recording(async (recordAny) => {
    const record = async (entry: Entry): Promise<void> => {
      if (!('revision' in entry) || entry.revision === 0) return
      await recordAny(entry)
      for (const index of entry.indexes) written.add(index)
    }
    for await (const batch of batchesOf(steps, new Map(), new Set(), writing.limits))
      await writeBatch({ ...writing, record, result }, batch, 0)
  })
  return written
}

/** A larger step is sent alone. */
export function batchBytesOf(limits: Limits): number {
  return Math.min(512 * 1024, 0.9 * limits.requestBytes)
}

async function* batchesOf(
  steps: AsyncIterable<NumberedStep> | Iterable<NumberedStep>,
  outcomes: ReadonlyMap<number, number>,
  pauses: ReadonlySet<number>,
  limits: Limits,
): AsyncGenerator<NumberedStep[]> {
  const mostBytes = batchBytesOf(limits)
  let [batch, sizeBytes]: [NumberedStep[], number] = [[], 0]
  for await (const step of steps) {
    if (outcomes.has(step.index)) continue
    const isFull = batch.length >= limits.operations || sizeBytes + requestBytes(step) > mostBytes
    if (batch.length > 0 && (isFull || pauses.has(step.index))) {
      yield batch
      ;[batch, sizeBytes] = [[], 0]
    }
    batch.push(step)
    sizeBytes += requestBytes(step)
  }
  if (batch.length > 0) yield batch
}

interface Run extends Writing {
  record: (entry: Entry) => Promise<void>
  result: Written
}

/** The steps below `unsure` may have been applied already, by a request whose answer was lost. */
async function writeBatch(run: Run, batch: readonly NumberedStep[], unsure: number): Promise<void> {
  const { kv, record, result, signal } = run
  const deadlineMs = performance.now() + patienceMs
  for (let steps = batch; steps.length > 0;) {
    let answer: TxnAnswer
    try {
      answer = await send(kv, steps)
    } catch (error) {
      if (failedWith(error, 'too-large')) return writeHalves(run, steps, unsure)
      if (!failedWith(error, 'unavailable') || performance.now() > deadlineMs) throw error
      unsure = Infinity
      await sleep(500)
      signal.throwIfAborted()
      continue
    }
    if (answer.succeeded) {
      result.written += steps.length
      return record({ revision: answer.revision, indexes: steps.map(({ index }) => index) })
    }
    steps = await withoutConflicts(run, steps, answer, unsure)
  }
}

/** The largest values fit only into a plain put. Their guard is checked before it, and in the history after it. */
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
    const { kvs: found } = await kv.range({ key }, { revision: revision - 1 })
    const [replaced] = found
    if ((replaced?.modRevision ?? 0) === guard) return { succeeded: true, revision, found: [] }
    // Another client has written between the check and the put, and its write must stay.
    const write: Write = replaced === undefined ? { type: 'delete', key } : { type: 'put', ...replaced }
    await kv.txn({ guards: [{ key, modRevision: revision }], writes: [write] }).catch((failure: unknown) => {
      if (!failedWith(failure, 'too-large') || replaced === undefined) throw failure
      return kv.put(key, replaced.value)
    })
    return { succeeded: false, revision, found }
  }
}

/** A member may have lower limits than its settings show. */
async function writeHalves(run: Run, steps: readonly NumberedStep[], unsure: number): Promise<void> {
  if (steps.length === 1) return void run.result.tooLarge.push(...steps.map(({ key }) => key))
  await writeBatch(run, steps.slice(0, steps.length >> 1), unsure)
  await writeBatch(run, steps.slice(steps.length >> 1), unsure)
}

/** Records the steps whose guards have failed, and returns the others. */
async function withoutConflicts(
  { record, result }: Run,
  sent: readonly NumberedStep[],
  answer: TxnAnswer,
  unsure: number,
): Promise<NumberedStep[]> {
  const found = new Map(answer.found.map((each) => [each.key.toString('latin1'), each]))
  const presentOf = ({ key }: NumberedStep) => found.get(key.toString('latin1'))
  const steps = sent.map((step) => withNewGuard(step, presentOf(step)))
  const holds = (step: NumberedStep): boolean => (presentOf(step)?.modRevision ?? 0) === step.guard
  const conflicts: NumberedStep[] = []
  const outcomes = Map.groupBy(
    steps.filter((step) => !holds(step)),
    (step) => {
      const present = presentOf(step)
      const isAsWanted = isSame(present?.value, step.after) && !present?.lease
      if (!isAsWanted) conflicts.push(step)
      return isAsWanted && step.index < unsure ? (present?.modRevision ?? answer.revision) : 0
    },
  )
  result.conflicts.push(...conflicts.map(({ key }) => key))
  if (conflicts.length > 0) await record({ conflicts: conflicts.map(({ index }) => index) })
  for (const [revision, own] of outcomes) {
    if (revision > 0) result.written += own.length
    await record({ revision, indexes: own.map(({ index }) => index) })
  }
  return steps.filter(holds)
}

/** A deletion that is to be cancelled may have made progress since the comparison. That is no write that must stay. */
function withNewGuard(step: NumberedStep, present: KeyValue | undefined): NumberedStep {
  const { before, after } = step
  if (before === undefined || after === undefined || !gainsMark(after, before)) return step
  return present === undefined || gainsMark(after, present.value) ? { ...step, guard: present?.modRevision ?? 0 } : step
}

function transactionOf(steps: readonly NumberedStep[]): Transaction {
  return {
    guards: steps.map(({ key, guard }) => ({ key, modRevision: guard })),
    writes: steps.map(({ key, after }) => (after ? { type: 'put', key, value: after } : { type: 'delete', key })),
    otherwise: steps.map(({ key }) => key),
  }
}
