import { wait } from '#base/wait.ts'
import type { Emit } from '#engine/events.ts'
import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { KeyMap } from '#etcd/kv/key-map.ts'
import { spanText } from '#etcd/moment.ts'
import type { Session } from '#session/session.ts'
import type { Risk } from '../kubernetes/scope.ts'
import { markedObject } from '../kubernetes/stored.ts'
import { keysText } from '../selection.ts'

export type Sleep = (ms: number) => Promise<void>

export function sleepIn({ signal }: Pick<Session, 'signal'>): Sleep {
  return (ms) => wait(ms, signal)
}

const pollMs = 500
/** Kubernetes begins to empty a namespace five seconds after it has set its `deletionTimestamp`. */
const minQuietMs = 6000
const maxQuietMs = 30_000
const limitMs = 300_000
/** The longest wait for Pods to stop: twice their usual grace period. */
const maxGraceMs = 60_000

/**
 * Before keys are restored, waits for a client that is still deleting them. The wait ends when all keys at risk are
 * deleted, or when none has been deleted or marked for a while. Returns false if that takes longer than `limitMs`. A
 * key is marked if its Kubernetes object has a `deletionTimestamp`. The keys at risk are those that still exist:
 * `going` are about to be deleted, and `standing` are expected to stay. `stopping` has the Pods that their kubelet is
 * stopping, with the time by which it should be done.
 */
export async function awaitQuiet(
  { kv, emit, sleep }: { kv: Pick<KvClient, 'head' | 'events'>; emit: Emit; sleep: Sleep },
  revision: number,
  risk: Pick<Risk, 'standing' | 'going' | 'stopping'>,
): Promise<boolean> {
  const about = { id: 'quiet', what: 'wait until no more keys are deleted' }
  const atRiskCount = risk.standing.size + risk.going.size
  // The keys that have been marked or deleted during the wait, and those deleted, each with the revision.
  const touched = new KeyMap(risk.standing.ids)
  const deleted = new KeyMap(risk.standing.ids)
  const remains = (key: Buffer): boolean =>
    (risk.standing.has(key) || risk.going.has(key.toString('latin1'))) && !deleted.has(key)
  /** Returns true if a deletion has made progress. */
  const poll = async (): Promise<boolean> => {
    const from = revision + 1
    // This sum grows with each first mark and with each deletion.
    const before = touched.size + deleted.size
    ;({ revision } = await kv.head())
    try {
      for await (const events of kv.events(from, revision))
        for (const { type, key, value, modRevision } of events) {
          if (!remains(key) || (type === 'put' && markedObject(value) === undefined)) continue
          touched.set(key, modRevision)
          if (type === 'delete') deleted.set(key, modRevision)
        }
    } catch (error) {
      // The events are lost, so assume that the deletion continues.
      if (failedWith(error, 'compacted')) return true
      throw error
    }
    return touched.size + deleted.size > before
  }
  const hasEnded = await task(emit, about, async () => {
    let quietMs = 0
    let neededMs = minQuietMs
    for (let waitedMs = 0; waitedMs < limitMs; waitedMs += pollMs) {
      const isStopping =
        waitedMs < maxGraceMs &&
        [...risk.stopping].some(([name, endMs]) => remains(Buffer.from(name, 'latin1')) && Date.now() < endMs)
      if (deleted.size === atRiskCount || (quietMs >= neededMs && !isStopping)) return true
      await sleep(pollMs)
      quietMs += pollMs
      if (!(await poll())) continue
      // A slow client needs a longer silence to show that it has ended.
      ;[quietMs, neededMs] = [0, Math.min(maxQuietMs, Math.max(neededMs, 3 * quietMs))]
      const state = `${keysText(touched.size)} deleted meanwhile; at most ${spanText(limitMs - waitedMs)} to wait`
      emit({ type: 'progress', ...about, host: '', state })
    }
    return false
  })
  if (!hasEnded)
    emit({
      type: 'warning',
      code: 'deletion-continues',
      message: `after ${spanText(limitMs)}, a client still deletes these keys, so the restore may be incomplete`,
      next: ['stop that client, or let it finish'],
    })
  return hasEnded
}
