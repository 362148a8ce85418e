import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readNewestMeta } from './bbolt-meta.ts'
import { DatabaseWriter } from './bbolt-writer.ts'
import { Database } from './bbolt.ts'
import { whole } from './changes.ts'

/** One transaction of bbolt. Its size does not depend on that of the database, which can therefore stay on its host. */
export interface DatabasePatch {
  /** The new pages, which replace all bytes from `tailAt` on. */
  tail: Buffer
  tailAt: number
  /** The two meta pages, which must be written last. */
  head: Buffer
}

type Records = readonly (readonly [key: string, value: Buffer])[]

/** Gives existing buckets other records. All other buckets keep their pages. Throws `BrokenDatabase`. */
export function replaceBuckets(read: ReadBytes, sizeBytes: number, buckets: Record<string, Records>): DatabasePatch {
  const meta = readNewestMeta(read, sizeBytes)
  const tailAt = meta.pages * meta.pageSize
  const [head, tail]: [Buffer[], Buffer[]] = [[], []]
  const writer = new DatabaseWriter((page, at) => (at < tailAt ? head : tail).push(page), meta, meta)
  const database = new Database(read, meta)
  const replaced = new Map(Object.entries(buckets))
  database.each(database.root(), ({ key, sizeBytes: size, value }) => {
    if (size > meta.pageSize) throw new BrokenDatabase('one of its buckets is damaged')
    const name = key.toString('latin1')
    const records = replaced.get(name)?.map(([text, record]) => [Buffer.from(text), record] as const)
    if (records === undefined) writer.keep(key, whole(size, value))
    else writer.bucket(name, (add) => records.toSorted(([a], [b]) => a.compare(b)).forEach((each) => add(...each)))
  })
  writer.finish()
  return { head: Buffer.concat(head), tail: Buffer.concat(tail), tailAt }
}
