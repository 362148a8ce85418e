import type { KvClient } from '../../../etcd/kv/client.ts'
import { failedWith } from '../../../etcd/kv/errors.ts'
import { isInRange, type KeyEvent, type KeyRange } from '../../../etcd/kv/model.ts'
import type { Journal } from '../../journal/api.ts'
import { changesIn, type Change } from './changes.ts'

/** Both revisions belong to it. */
export interface Span {
  from: number
  to: number
}

/** Reads the journal as far as it reaches, which spares the member, and etcd's history for the rest. `missing`: what neither has. */
export async function readChanges(
  { kv, journal }: { kv: KvClient; journal: Pick<Journal, 'spans' | 'events'> },
  range: KeyRange,
  wanted: Span,
): Promise<{ changes: Change[]; missing: Span[] }> {
  const [changes, missing]: [Change[], Span[]] = [[], []]
  let next = wanted.from
  const take = async (source: AsyncIterable<KeyEvent[]>): Promise<void> => {
    for await (const events of source) {
      for (const change of changesIn(events.filter(({ key }) => isInRange(range, key)))) changes.push(change)
      next = (events.at(-1)?.modRevision ?? next - 1) + 1
    }
  }
  const fromHistory = async (to: number): Promise<void> => {
    while (next <= to)
      try {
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
