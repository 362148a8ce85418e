import type { Emit } from '#engine/events.ts'
import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import type { KeyEvent } from '#etcd/kv/model.ts'
import type { Sleep } from '../restore/quiet.ts'

interface Following {
  kv: Pick<KvClient, 'head' | 'events'>
  /** The last revision that was read. */
  revision: number
  emit: Emit
  sleep: Sleep
}

const roundMs = 2000
const maxRounds = 7
/** Longer than the pause that ends an action. */
const quietRounds = 3

/**
 * Keeps reading while the last action of Kubernetes may be in progress, because its undo command gets an `--until` only
 * after a pause. The deletion may have stopped the Lease renewals that serve as a clock, so `isQuiet` reports that this
 * wait has seen a pause itself.
 */
export async function readWhileInProgress(
  { kv, revision: newest, emit, sleep }: Following,
  openEnd: (newest: number) => number | undefined,
  take: (events: KeyEvent[]) => void,
): Promise<{ newest: number; isQuiet: boolean }> {
  let end = openEnd(newest)
  let unchangedRounds = 0
  if (end !== undefined)
    await task(emit, { id: 'follow', what: 'wait for the end of the last deletion' }, async () => {
      for (let round = 0; round < maxRounds && end !== undefined && unchangedRounds < quietRounds; round++) {
        await sleep(roundMs)
        const { revision } = await kv.head()
        for await (const events of kv.events(newest + 1, revision)) take(events)
        newest = revision
        const next = openEnd(newest)
        ;[end, unchangedRounds] = [next, next === end ? unchangedRounds + 1 : 0]
      }
    })
  return { newest, isQuiet: unchangedRounds === quietRounds }
}
