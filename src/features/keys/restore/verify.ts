import pLimit from 'p-limit'

import type { KvClient } from '#etcd/kv/client.ts'
import { eachKey, type Keys } from '#features/past/api.ts'
import { markedObject } from '../kubernetes/stored.ts'
import type { Selection } from '../selection.ts'
import type { Plan } from './plan.ts'
import type { UndoFile } from './undo-file.ts'

/** The keys of the past that are gone or marked for deletion at the end of a restore. */
export interface Lost {
  /** The restore has written them. */
  again: Buffer[]
  /** They still existed at the comparison. */
  later: Buffer[]
}

/** Waits, and compares the keys with the past again. While the number of lost keys grows, it waits a few more times. */
export async function findLost(
  kv: KvClient,
  selection: Selection & Keys,
  { file, standing }: Pick<Plan, 'file' | 'standing'>,
  wait: () => Promise<void>,
): Promise<Lost> {
  const [written] = await Promise.all([writtenKeys(file), wait()])
  const expected = new Map([...standing, ...written])
  let count = 0
  for (let round = 1; ; round++) {
    const lost = await lostOf(kv, selection, expected)
    if (lost.length === count || round === 5) {
      const keys = (isWritten: boolean): Buffer[] =>
        lost.filter((name) => written.has(name) === isWritten).map((name) => Buffer.from(name, 'latin1'))
      return { again: keys(true), later: keys(false) }
    }
    count = lost.length
    await wait()
  }
}

/** `expected`: for each key, a revision at which it existed without a mark. */
async function lostOf(
  kv: KvClient,
  selection: Selection & Keys,
  expected: ReadonlyMap<string, number>,
): Promise<string[]> {
  const [lost, changed]: [Set<string>, string[]] = [new Set(expected.keys()), []]
  const { revision } = await kv.head()
  await eachKey(kv, selection, { revision, keysOnly: true }, ({ key, createRevision, modRevision }) => {
    const name = key.toString('latin1')
    const known = expected.get(name) ?? 0
    // A key that was created later has been deleted in between.
    if (createRevision > known) return
    lost.delete(name)
    if (modRevision > known && name.startsWith(selection.root)) changed.push(name)
  })
  await pLimit(8).map(changed, async (name) => {
    const [present] = (await kv.range({ key: Buffer.from(name, 'latin1') })).kvs
    if (present === undefined || markedObject(present.value) !== undefined) lost.add(name)
  })
  return [...lost]
}

/** The revision of each write, also of earlier runs. */
async function writtenKeys(file: UndoFile): Promise<Map<string, number>> {
  const { outcomes } = await file.progress()
  const written = new Map<string, number>()
  for await (const { index, key, after } of file.steps()) {
    const revision = outcomes.get(index) ?? 0
    if (revision > 0 && after !== undefined) written.set(key.toString('latin1'), revision)
  }
  return written
}
