import { setTimeout as sleep } from 'node:timers/promises'

import type { KvClient } from '../../../etcd/kv/client.ts'
import { failedWith } from '../../../etcd/kv/errors.ts'
import type { TxnAnswer } from '../../../etcd/kv/messages.ts'
import type { Transaction } from '../../../etcd/kv/model.ts'
import { isSame, requestBytes } from './steps.ts'
import type { Entry, NumberedStep, UndoFile } from './undo-file.ts'

export interface Limits {
  operations: number
  requestBytes: number
}

export interface Writing {
  kv: Pick<KvClient, 'txn'>
  limits: Limits
  signal: AbortSignal
  /** Receives the number of steps that this run has finished. */
  onProgress: (done: number) => void
}

export interface Written {
  /** Also counts the writes of earlier runs. */
  written: number
  /** The keys that another client has written since the comparison, also those of earlier runs. They were left as they are. */
  conflicts: Buffer[]
  /** The keys that etcd has rejected for their size. */
  tooLarge: Buffer[]
}

/** Enough to hide the latency of the connection, and few enough to leave the cluster to its clients. */
const inFlight = 4
/** An election, or a member that is catching up, takes less. */
const patienceMs = 60_000

/** Writes the steps that have no outcome yet, in guarded transactions, and records each outcome in the file. */
export async function writeSteps(file: UndoFile, writing: Writing): Promise<Written> {
  const { sent, outcomes, conflicts } = await file.progress()
  const result: Written = { written: [...outcomes.values()].filter(Boolean).length, conflicts: [], tooLarge: [] }
  if (conflicts.size > 0)
    for await (const { index, key } of file.steps())
      if (conflicts.has(index) && outcomes.get(index) === 0) result.conflicts.push(key)
  const batches = batchesOf(file.steps(), outcomes, writing.limits)
  let done = 0
  await file.recording(async (record) => {
    const work = async (): Promise<void> => {
      // If one worker fails, it ends the generator for all.
      for await (const batch of batches) {
        writing.signal.throwIfAborted()
        await record({ sent: (batch.at(-1)?.index ?? 0) + 1 })
        await writeBatch({ ...writing, record, result }, batch, sent)
        writing.onProgress((done += batch.length))
      }
    }
    const workers = await Promise.allSettled(Array.from({ length: inFlight }, work))
    for (const worker of workers) if (worker.status === 'rejected') throw worker.reason
  })
  return result
}

/** A larger step is sent alone. */
export function batchBytesOf(limits: Limits): number {
  return Math.min(512 * 1024, 0.9 * limits.requestBytes)
}

async function* batchesOf(
  steps: AsyncIterable<NumberedStep>,
  outcomes: ReadonlyMap<number, number>,
  limits: Limits,
): AsyncGenerator<NumberedStep[]> {
  const mostBytes = batchBytesOf(limits)
  let [batch, sizeBytes]: [NumberedStep[], number] = [[], 0]
  for await (const step of steps) {
    if (outcomes.has(step.index)) continue
    if (batch.length >= limits.operations || (batch.length > 0 && sizeBytes + requestBytes(step) > mostBytes)) {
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
      answer = await kv.txn(transactionOf(steps))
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

/** A member may have lower limits than its settings show. */
async function writeHalves(run: Run, steps: readonly NumberedStep[], unsure: number): Promise<void> {
  if (steps.length === 1) return void run.result.tooLarge.push(...steps.map(({ key }) => key))
  await writeBatch(run, steps.slice(0, steps.length >> 1), unsure)
  await writeBatch(run, steps.slice(steps.length >> 1), unsure)
}

/** Records the steps whose guards have failed, and returns the others. */
async function withoutConflicts(
  { record, result }: Run,
  steps: readonly NumberedStep[],
  answer: TxnAnswer,
  unsure: number,
): Promise<NumberedStep[]> {
  const found = new Map(answer.found.map((each) => [each.key.toString('latin1'), each]))
  const presentOf = ({ key }: NumberedStep) => found.get(key.toString('latin1'))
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

function transactionOf(steps: readonly NumberedStep[]): Transaction {
  return {
    guards: steps.map(({ key, guard }) => ({ key, modRevision: guard })),
    writes: steps.map(({ key, after }) => (after ? { type: 'put', key, value: after } : { type: 'delete', key })),
    otherwise: steps.map(({ key }) => key),
  }
}
