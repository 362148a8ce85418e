import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { allKeys, type KeyEvent } from '#etcd/kv/model.ts'
import { mostRevisionsBehind, type Journal, type Span } from '#features/journal/api.ts'
import type { Search } from '#features/past/api.ts'
import { confirmedOr } from '#session/confirm.ts'
import { countText } from '#ui/units.ts'

/**
 * For each 1,000 revisions that a watch is behind, the member reads all later ones again. So a long history is read
 * only on request.
 */
export const usualRevisions = 50_000

/** Reads the changes of all keys, also those before a restore. Returns the revisions that no source has. */
export async function readLog(
  search: Pick<Search, 'session' | 'member' | 'args'>,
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
 * Reads the journal as far as it reaches, which spares the member, and etcd's history for the rest. Returns what
 * neither has.
 */
export async function readEvents(
  { kv, newest, journal, confirmStall }: Sources,
  wanted: Span,
  onEvents: (events: KeyEvent[]) => void,
): Promise<Span[]> {
  const missing: Span[] = []
  let [next, isConfirmed] = [wanted.from, false]
  const take = async (source: AsyncIterable<KeyEvent[]>): Promise<void> => {
    for await (const events of source) {
      onEvents(events)
      next = (events.at(-1)?.modRevision ?? next - 1) + 1
    }
  }
  const fromHistory = async (to: number): Promise<void> => {
    while (next <= to)
      try {
        // The member reads up to its newest revision, wherever this part ends. It refuses a compacted revision at no
        // cost.
        if (!isConfirmed && newest - next >= mostRevisionsBehind && (await isKept(kv, next))) {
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
    if (next <= to)
      await take(journal.events(next, to)).catch(async (error: unknown) => {
        // The history may still have the revisions of a damaged segment.
        if (!(error instanceof DeployError && error.code === 'journal-gap' && (await isKept(kv, next)))) throw error
        await fromHistory(to)
      })
    next = Math.max(next, to + 1)
  }
  await fromHistory(wanted.to)
  return missing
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
