import type { KvClient } from '#etcd/kv/client.ts'
import { eachKey, type Keys } from '#features/past/api.ts'
import type { UndoFile } from './undo-file.ts'

/** Waits, and returns the written keys that are gone. While their number grows, it waits a few more times. */
export async function findDeletedAgain(
  kv: KvClient,
  keys: Keys,
  file: UndoFile,
  wait: () => Promise<void>,
): Promise<Buffer[]> {
  const [written] = await Promise.all([writtenKeys(file), wait()])
  let count = 0
  for (let round = 1; ; round++) {
    const gone = new Map(written)
    const { revision } = await kv.head()
    await eachKey(kv, keys, { revision, keysOnly: true }, ({ key, createRevision }) => {
      const name = key.toString('latin1')
      // A key that was created after the write has been deleted in between.
      if (createRevision <= (gone.get(name) ?? 0)) gone.delete(name)
    })
    if (gone.size === count || round === 5) return [...gone.keys()].map((name) => Buffer.from(name, 'latin1'))
    count = gone.size
    await wait()
  }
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
