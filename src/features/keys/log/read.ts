import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { allKeys, type KeyEvent } from '#etcd/kv/model.ts'
import { mostRevisionsBehind, type Journal, type Span } from '#features/journal/api.ts'
import type { PastKeySearch } from '#features/past/api.ts'
import { confirmedOr } from '#session/confirm.ts'
import { countText } from '#ui/units.ts'

/**
 * How many revisions are searched by default. For each 1,000 revisions that a watch is behind, the member reads all
 * later ones again, so a longer history is read only on request.
 */
export const defaultSearchedRevisions = 50_000

/**
 * Reads the changes of all keys, also those before a restore, from etcd's history and from the journal, in which the
 * hosts save all changes between backups. Returns the revisions that no source has.
 */
export async function readLog(
  search: Pick<PastKeySearch, 'session' | 'member' | 'args'>,
  span: Span,
  onEvents: (events: KeyEvent[]) => void,
): Promise<Span[]> {
  const { session, member, args } = search
  const timeline = await member.timeline()
  const confirmStall = (from: number): Promise<void> => {
    const risk = `${countText(member.revision - from + 1, 'revision')} from etcd's history, which can stall the writes of a member for minutes`
    // Suggest half the limit, so that a busy cluster is still within the limit when the user runs the command.
    const shorter = suggest`keys log ${args} --since ${member.revision - mostRevisionsBehind / 2}`
    const next = [`for a shorter search: ${shorter}`, 'to accept the stall, add --yes']
    const refusal = refusedError({ code: 'history-too-long', message: `the search would read ${risk}`, next })
    return confirmedOr(session.ask, { question: `Read ${risk}?`, flag: '--yes' }, refusal)
  }
  const missing = await task(session.emit, { id: 'log', what: 'read the changes' }, () =>
    readEvents({ kv: member.kv, newest: member.revision, journal: timeline, confirmStall }, span, onEvents),
  )
  // A restore from a snapshot makes the revision jump. The skipped revisions never existed, so they are not missing.
  return timeline.withoutJumps(missing)
}

interface Sources {
  kv: Pick<KvClient, 'events' | 'range'>
  /** The revision of the member. */
  newest: number
  journal: Pick<Journal, 'spans' | 'events'>
  /** Called at most once, before a watch that begins so far back that it stalls the member. Throws to prevent it. */
  confirmStall: (from: number) => Promise<void>
}

/**
 * Reads the journal where it has the revisions, which spares the member, and etcd's history for the rest. Returns the
 * revisions that neither has.
 */
export async function readEvents(
  { kv, newest, journal, confirmStall }: Sources,
  wanted: Span,
  onEvents: (events: KeyEvent[]) => void,
): Promise<Span[]> {
  const missing: Span[] = []
  // The first revision that is not read yet.
  let next = wanted.from
  let isConfirmed = false
  const consume = async (source: AsyncIterable<KeyEvent[]>): Promise<void> => {
    for await (const events of source) {
      onEvents(events)
      next = (events.at(-1)?.modRevision ?? next - 1) + 1
    }
  }
  const fromHistory = async (to: number): Promise<void> => {
    while (next <= to)
      try {
        // Ask before a watch that begins far back. It stalls the member even if it ends soon, because the member reads
        // up to its newest revision. A watch from a compacted revision fails at once, so it needs no question.
        if (!isConfirmed && newest - next >= mostRevisionsBehind && (await isInHistory(kv, next))) {
          await confirmStall(next)
          isConfirmed = true
        }
        await consume(kv.events(next, to))
        next = to + 1
      } catch (error) {
        if (!failedWith(error, 'compacted')) throw error
        const lastMissing = Math.min(to, error.compacted ?? to)
        missing.push({ from: next, to: lastMissing })
        next = lastMissing + 1
      }
  }
  for (const span of journal.spans.toSorted((a, b) => a.from - b.from)) {
    const to = Math.min(span.to, wanted.to)
    await fromHistory(Math.min(span.from - 1, to))
    if (next <= to)
      await consume(journal.events(next, to)).catch(async (error: unknown) => {
        // A file of the journal is damaged, but etcd's history may still have its revisions.
        if (!(error instanceof DeployError && error.code === 'journal-gap' && (await isInHistory(kv, next))))
          throw error
        await fromHistory(to)
      })
    next = Math.max(next, to + 1)
  }
  await fromHistory(wanted.to)
  return missing
}

async function isInHistory(kv: Sources['kv'], revision: number): Promise<boolean> {
  try {
    await kv.range({ key: allKeys.key }, { revision, countOnly: true })
    return true
  } catch (error) {
    if (failedWith(error, 'compacted')) return false
    throw error
  }
}
