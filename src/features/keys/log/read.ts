import type { KvClient } from '../../../etcd/kv/client.ts'
import { failedWith } from '../../../etcd/kv/errors.ts'
import { allKeys, isInRange, type KeyEvent, type KeyRange } from '../../../etcd/kv/model.ts'
import { mostRevisionsBehind, type Journal } from '../../journal/api.ts'
import { changesIn, type Change } from './changes.ts'

/** Both revisions belong to it. */
export interface Span {
  from: number
  to: number
}

interface Sources {
  kv: Pick<KvClient, 'events' | 'range'>
  journal: Pick<Journal, 'spans' | 'events'>
  /** Called at most once, before a watch that begins so far back that it stalls the member. Throws to prevent it. */
  confirmStall: (from: number) => Promise<void>
}

/** Reads the journal as far as it reaches, which spares the member, and etcd's history for the rest. `missing`: what neither has. */
export async function readChanges(
  { kv, journal, confirmStall }: Sources,
  range: KeyRange,
  wanted: Span,
): Promise<{ changes: Change[]; missing: Span[] }> {
  const [changes, missing]: [Change[], Span[]] = [[], []]
  let [next, isConfirmed] = [wanted.from, false]
  const take = async (source: AsyncIterable<KeyEvent[]>): Promise<void> => {
    for await (const events of source) {
      for (const change of changesIn(events.filter(({ key }) => isInRange(range, key)))) changes.push(change)
      next = (events.at(-1)?.modRevision ?? next - 1) + 1
    }
  }
  const fromHistory = async (to: number): Promise<void> => {
    while (next <= to)
      try {
        // The member reads up to its newest revision, wherever this part ends. It refuses a compacted revision at no cost.
        if (!isConfirmed && wanted.to - next >= mostRevisionsBehind && (await isKept(kv, next))) {
          await confirmStall(next)
          isConfirmed = true
        }
        await take(kv.events(next, to))
        next = to + 1
      } catch (error) {
        if (!failedWith(error, 'compacted')) throw error
        const compacted = Math.min(to, error.compacted ?? to)
        missing.push({ from: next, to: compacted })
        next = compacted + 1
      }
  }
  for (const span of journal.spans.toSorted((a, b) => a.from - b.from)) {
    const to = Math.min(span.to, wanted.to)
    await fromHistory(Math.min(span.from - 1, to))
    if (next <= to) await take(journal.events(next, to))
    next = Math.max(next, to + 1)
  }
  await fromHistory(wanted.to)
  return { changes, missing }
}

async function isKept(kv: Sources['kv'], revision: number): Promise<boolean> {
  try {
    await kv.range({ key: allKeys.key }, { revision, countOnly: true })
    return true
  } catch (error) {
    if (failedWith(error, 'compacted')) return false
    throw error
  }
}
