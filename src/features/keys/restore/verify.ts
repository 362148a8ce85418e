import pLimit from 'p-limit'

import type { KvClient } from '#etcd/kv/client.ts'
import { KeyMap } from '#etcd/kv/key-map.ts'
import { isInRange, prefixRange } from '#etcd/kv/model.ts'
import { NumberMap } from '#etcd/kv/number-map.ts'
import { eachKey, type WantedKeys } from '#features/past/api.ts'
import { keyAt } from '../kubernetes/layout.ts'
import { markedObject } from '../kubernetes/stored.ts'
import type { Selection } from '../selection.ts'
import type { KeyRestorePlan } from './plan.ts'

type Written = Pick<KeyRestorePlan, 'file' | 'standing' | 'puts'>

/**
 * The keys that should exist at the end of a restore, but are deleted, or marked for deletion by a Kubernetes
 * `deletionTimestamp`.
 */
export interface Lost {
  /** Keys that the restore has written. */
  again: Buffer[]
  /** Keys that needed no write, because they still existed at the comparison. */
  later: Buffer[]
}

/**
 * After a restore, finds the keys that a client has deleted meanwhile. While their number grows, it waits and looks
 * again, up to five times.
 */
export async function findLost(
  kv: KvClient,
  selection: Selection & WantedKeys,
  plan: Written,
  wait: () => Promise<void>,
): Promise<Lost> {
  const [written] = await Promise.all([writtenKeys(plan), wait()])
  let lostBefore = 0
  for (let round = 1; ; round++) {
    const lost = await readLostKeys(kv, selection, { standing: plan.standing, written })
    const count = lost.again.length + lost.later.length
    if (count === lostBefore || round === 5) return lost
    lostBefore = count
    await wait()
  }
}

/** Both maps have, for each key, a revision at which it existed and was not marked for deletion. */
async function readLostKeys(
  kv: KvClient,
  selection: Selection & WantedKeys,
  { standing, written }: Record<'standing' | 'written', KeyMap>,
): Promise<Lost> {
  const { ids } = standing
  const belowRoot = prefixRange(keyAt(selection.root, ''))
  const intact = new NumberMap()
  const changed: number[] = []
  const { revision } = await kv.head()
  await eachKey(kv, selection, { revision, keysOnly: true }, ({ key, createRevision, modRevision }) => {
    const id = ids.find(key)
    if (id === undefined) return
    const known = written.byId.get(id) ?? standing.byId.get(id) ?? 0
    // A key that was created later has been deleted in between.
    if (createRevision > known) return
    intact.set(id, 1)
    // Only a Kubernetes object that has changed since then can have got a mark for deletion, so read just those.
    if (modRevision > known && isInRange(belowRoot, key)) changed.push(id)
  })
  await pLimit(8).map(changed, async (id) => {
    const [present] = (await kv.range({ key: ids.key(id) })).kvs
    if (present === undefined || markedObject(present.value) !== undefined) intact.delete(id)
  })
  const lostOf = (expected: IteratorObject<number>): Buffer[] =>
    expected
      .filter((id) => !intact.has(id))
      .map((id) => ids.key(id))
      .toArray()
  return {
    again: lostOf(written.byId.keys()),
    later: lostOf(standing.byId.keys().filter((id) => !written.byId.has(id))),
  }
}

/** The keys that this run or an interrupted one has put, each with the revision of that write. */
async function writtenKeys({ file, standing, puts }: Written): Promise<KeyMap> {
  const { outcomes } = await file.progress()
  const written = new KeyMap(standing.ids)
  for (const index of outcomes.keys()) {
    const [id, revision = 0] = [puts.get(index), outcomes.get(index)]
    if (id !== undefined && revision > 0) written.byId.set(id, revision)
  }
  return written
}
