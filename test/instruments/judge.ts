import type { OperationRecord, Put, Read, Write } from './history.ts'
import { isRegister } from './keys.ts'

/** The recorder's keys in one member at the end. */
export interface Contents {
  member: string
  seqs: Map<string, number>
}

export interface Verdict {
  /** The number of acknowledged writes that a member lacks at the end. */
  lost: number
  /** The number of operations that returned an older state than an operation that had already ended before. */
  wentBack: number
  /** The number of reads whose value was not written yet, was rejected by etcd, or is not from the recorder. */
  neverWritten: number
  problems: string[]
}

export function judge(history: OperationRecord[], contents: Contents[]): Verdict {
  const lost = lostWrites(history, contents)
  const { invented, credible } = sift(history)
  const wentBack = backward(credible)
  return {
    lost: lost.length,
    wentBack: wentBack.length,
    neverWritten: invented.length,
    problems: [...some(lost), ...some(wentBack), ...some(invented.map(describeInvented))],
  }
}

function lostWrites(history: OperationRecord[], contents: Contents[]): string[] {
  return acknowledged(history).flatMap((write) => {
    const { key, seq, endpoint, revision } = write
    // Each key has one writer, so a higher number means that this write was applied before.
    const without = contents.filter(({ seqs }) => (seqs.get(key) ?? 0) < seq)
    if (without.length === 0) return []
    const there = without.map(({ member, seqs }) => `${member} has ${seqs.get(key) ?? 'nothing'}`).join(', ')
    return [`lost: write ${seq} of ${key}, acknowledged by ${endpoint} at revision ${revision}: ${there}`]
  })
}

/** Finds operations that returned an older value, or an older revision, than one that had ended before they began. */
function backward(history: OperationRecord[]): string[] {
  const seen = history.filter((operation): operation is ObservedState => operation.outcome !== 'failed')
  const byEnd = seen.toSorted((a, b) => a.endMs - b.endMs)
  const floors = new Map<string, { seq: number; order: number; modRevision: number; by: string }>()
  let revision = { at: 0, by: '' }
  let ended = 0
  return seen
    .toSorted((a, b) => a.beginMs - b.beginMs)
    .flatMap((operation) => {
      for (let before = byEnd[ended]; before && before.endMs < operation.beginMs; before = byEnd[++ended]) {
        const { seq } = before
        const { order, modRevision } = stateIn(before)
        const floor = floors.get(before.key)
        const by = `${before.client} on ${before.endpoint}`
        if (floor === undefined || order > floor.order) floors.set(before.key, { seq, order, modRevision, by })
        if (before.revision > revision.at) revision = { at: before.revision, by }
      }
      const what = `${operation.client} on ${operation.endpoint}, ${Math.round(operation.beginMs)} ms`
      const floor = floors.get(operation.key)
      const seenState = stateIn(operation)
      if (floor !== undefined && (seenState.order < floor.order || seenState.modRevision < floor.modRevision)) {
        return [`went back: ${what}: ${describe(operation)}, after ${floor.by} had seen ${floor.seq}`]
      }
      if (operation.revision < revision.at) {
        return [`went back: ${what}: revision ${operation.revision}, after ${revision.by} had seen ${revision.at}`]
      }
      return []
    })
}

/** Separates reads of values that cannot exist. Otherwise every correct read after one of them would seem to go back. */
function sift(history: OperationRecord[]): { invented: AnsweredRead[]; credible: OperationRecord[] } {
  const writes = new Map(
    history.flatMap((operation) => (operation.type === 'read' ? [] : [[nameOf(operation, operation.seq), operation]])),
  )
  const isInvented = (operation: OperationRecord): operation is AnsweredRead => {
    if (operation.type !== 'read' || operation.outcome === 'failed' || operation.seq === 0) return false
    const write = writes.get(nameOf(operation, operation.seq))
    if (write === undefined || write.beginMs >= operation.endMs) return true
    return write.outcome === 'failed' && !write.perhaps
  }
  return { invented: history.filter(isInvented), credible: history.filter((operation) => !isInvented(operation)) }
}

function describeInvented(read: AnsweredRead): string {
  return `never written: ${read.client} on ${read.endpoint}, ${Math.round(read.beginMs)} ms: ${describe(read)}`
}

export function acknowledged(history: OperationRecord[]): (Write & { outcome: 'acknowledged' })[] {
  return history.filter((operation) => operation.type === 'write' && operation.outcome === 'acknowledged')
}

type AnsweredRead = Read & { outcome: 'answered' }
type ObservedState = ((Write | Put) & { outcome: 'acknowledged' }) | AnsweredRead

function stateIn(operation: ObservedState): { order: number; modRevision: number } {
  const modRevision = operation.type === 'read' ? operation.modRevision : operation.revision
  // On a key with several writers the numbers only give the order in which the puts began.
  return { order: isRegister(operation.key) ? modRevision : operation.seq, modRevision }
}

function nameOf({ key }: OperationRecord, seq: number): string {
  return `${seq} ${key}`
}

function describe(operation: ObservedState): string {
  return `${operation.key} ${operation.type === 'read' ? 'is' : 'acknowledged as'} ${operation.seq}`
}

/** Limits the list, because lost data can cause thousands of problems. */
export function some(problems: string[], most = 5): string[] {
  const more = problems.length - most
  return more > 0 ? [...problems.slice(0, most), `… and ${more} more of these`] : problems
}
