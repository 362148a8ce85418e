import pLimit from 'p-limit'

import type { KvClient } from '#etcd/kv/client.ts'
import { eachKey, type WantedKeys } from '#features/past/api.ts'
import { markedObject } from '../kubernetes/stored.ts'
import type { Selection } from '../selection.ts'
import type { KeyRestorePlan } from './plan.ts'
import type { UndoFile } from './undo-file.ts'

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
 * again, up to five times. `file` records the writes of the restore, and `standing` has the keys that needed none.
 */
export async function findLost(
  kv: KvClient,
  selection: Selection & WantedKeys,
  { file, standing }: Pick<KeyRestorePlan, 'file' | 'standing'>,
  wait: () => Promise<void>,
): Promise<Lost> {
  const [written] = await Promise.all([writtenKeys(file), wait()])
  const expected = new Map([...standing, ...written])
  let lostBefore = 0
  for (let round = 1; ; round++) {
    const lost = await readLostKeys(kv, selection, expected)
    if (lost.length === lostBefore || round === 5) {
      const keys = (isWritten: boolean): Buffer[] =>
        lost.filter((name) => written.has(name) === isWritten).map((name) => Buffer.from(name, 'latin1'))
      return { again: keys(true), later: keys(false) }
    }
    lostBefore = lost.length
    await wait()
  }
}

/** `expected` has, for each key, a revision at which it existed and was not marked for deletion. */
async function readLostKeys(
  kv: KvClient,
  selection: Selection & WantedKeys,
  expected: ReadonlyMap<string, number>,
): Promise<string[]> {
  const lost: Set<string> = new Set(expected.keys())
  const changed: string[] = []
  const { revision } = await kv.head()
  await eachKey(kv, selection, { revision, keysOnly: true }, ({ key, createRevision, modRevision }) => {
    const name = key.toString('latin1')
    const known = expected.get(name) ?? 0
    // A key that was created later has been deleted in between.
    if (createRevision > known) return
    lost.delete(name)
    // Only a Kubernetes object that has changed since then can have got a mark for deletion, so read just those.
    if (modRevision > known && name.startsWith(selection.root)) changed.push(name)
  })
  await pLimit(8).map(changed, async (name) => {
    const [present] = (await kv.range({ key: Buffer.from(name, 'latin1') })).kvs
    if (present === undefined || markedObject(present.value) !== undefined) lost.add(name)
  })
  return [...lost]
}

/** The keys that this run or an interrupted one has put, each with the revision of that write. */
async function writtenKeys(file: UndoFile): Promise<Map<string, number>> {
  const { outcomes } = await file.progress()
  const written = new Map<string, number>()
  for await (const { index, key, after } of file.steps()) {
    const revision = outcomes.get(index) ?? 0
    if (revision > 0 && after !== undefined) written.set(key.toString('latin1'), revision)
  }
  return written
}
