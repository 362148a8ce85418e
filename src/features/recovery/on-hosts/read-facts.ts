import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { BrokenDatabase, type ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import { Database } from '#etcd/snapshot/bbolt.ts'
import { bucketsOf, compactedRevision, shortText } from '#etcd/snapshot/snapshot-contents.ts'
import type { Session } from '#session/session.ts'
import type { SnapshotFacts } from '../restore/snapshot-fits.ts'
import type { HostFile } from './host-file.ts'

/** The facts in the few pages of a database that hold no keys. */
export type StoredFacts = Required<Pick<SnapshotFacts, 'totalSizeBytes' | 'clusterVersion' | 'authEnabled'>> & {
  compacted: number
}

export type PageReader<T> = (read: ReadBytes, sizeBytes: number) => T

export function readFacts(session: Session, file: HostFile): Promise<StoredFacts> {
  return readOnHost(session, file, factsOf)
}

/** Reads a few pages of a file that does not change, and leaves it on its host. Throws `BrokenDatabase`. */
export function readOnHost<T>(
  { connections, signal }: Session,
  { host, path, sizeBytes }: HostFile,
  reader: PageReader<T>,
): Promise<T> {
  const what = `read the header of ${path}`
  return readInParts(reader, sizeBytes, async (position, length) => {
    const text = 'dd if="$1" skip="$2" count="$3" iflag=skip_bytes,count_bytes bs=64K status=none'
    const script = { text, args: [path, String(position), String(length)] }
    const chunks: Buffer[] = []
    let received = 0
    // The pages have keys and hashes of passwords, so they pass beside sudo, which may record all other output.
    const stdoutTo = (chunk: Uint8Array): void => {
      if ((received += chunk.length) > length) throw new BrokenDatabase('its host has sent too many bytes')
      chunks.push(Buffer.from(chunk))
    }
    const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 60_000, stdoutTo })
    if (result.code !== 0) throw new BrokenDatabase(`it cannot be read: ${result.stderr.trim().slice(0, 200)}`)
    return Buffer.concat(chunks)
  })
}

/** `reader` is synchronous. Whenever it needs bytes that are missing, they are fetched and it starts again. */
export async function readInParts<T>(
  reader: PageReader<T>,
  sizeBytes: number,
  fetch: (position: number, length: number) => Promise<Uint8Array>,
): Promise<T> {
  const parts: { at: number; bytes: Uint8Array }[] = []
  const read: ReadBytes = (position, length) => {
    const part = parts.find(({ at, bytes }) => at <= position && position + length <= at + bytes.length)
    if (part === undefined) throw new NotFetched(position, length)
    return part.bytes.subarray(position - part.at, position - part.at + length)
  }
  let fetched = 0
  for (;;) {
    try {
      return reader(read, sizeBytes)
    } catch (error) {
      if (!(error instanceof NotFetched)) throw error
      if (fetched > mostBytes) throw new BrokenDatabase('its header is too large')
      const bytes = await fetch(error.position, Math.max(error.length, partBytes))
      if (bytes.length < error.length) throw new BrokenDatabase('it is incomplete')
      parts.push({ at: error.position, bytes })
      fetched += bytes.length
    }
  }
}

const partBytes = 32 * 1024
const mostBytes = 8 * 1024 * 1024

class NotFetched extends Error {
  readonly position: number
  readonly length: number

  constructor(position: number, length: number) {
    super()
    this.position = position
    this.length = length
  }
}

export function factsOf(read: ReadBytes, sizeBytes: number): StoredFacts {
  const meta = readMeta(read, sizeBytes)
  const database = new Database(read, meta)
  let clusterVersion: string | null = null
  let authEnabled = false
  for (const { name, bucket } of bucketsOf(database).filter((each) => ['auth', 'cluster'].includes(each.name)))
    database.each(bucket, (element) => {
      const key = `${name}/${element.key.toString()}`
      if (key === 'auth/authEnabled') element.value((piece) => (authEnabled = piece[0] === 1))
      if (key === 'cluster/clusterVersion') clusterVersion = shortText(element)
    })
  const totalSizeBytes = meta.pages * meta.pageSize
  return { totalSizeBytes, clusterVersion, authEnabled, compacted: compactedRevision(read, sizeBytes) }
}
