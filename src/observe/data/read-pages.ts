import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { BrokenDatabase, NotFetched, type ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import type { ObserveContext } from '../hosts.ts'
import { FetchedBytes, totalBytes, type Range } from './fetched-bytes.ts'

/** A function that extracts something from etcd's bbolt database. It gets all bytes of the file through `read`. */
export type PageReader<T> = (read: ReadBytes, sizeBytes: number) => T

interface Limits {
  sizeBytes: number
  /** The reading fails if it needs more. */
  maxBytes?: number
}

/**
 * Runs `reader` on a database on a host, and fetches only the pages that it needs. The file must not change meanwhile.
 * Throws `BrokenDatabase`.
 */
export function readOnHost<T>(
  { connections, signal }: Pick<ObserveContext, 'connections' | 'signal'>,
  { host, path, timeoutMs = 60_000, ...limits }: Limits & { host: string; path: string; timeoutMs?: number },
  reader: PageReader<T>,
): Promise<T> {
  const what = `read pages of ${path}`
  return readInParts(reader, limits, async (ranges) => {
    const numbers = ranges.flatMap(({ position, length }) => [String(position), String(length)])
    const script = { text: readRanges, args: [path, ...numbers] }
    const chunks: Buffer[] = []
    let remainingBytes = totalBytes(ranges)
    // The pages have keys and hashes of passwords, so they bypass the output of sudo, which may be recorded.
    const stdoutTo = (chunk: Uint8Array): void => {
      if ((remainingBytes -= chunk.length) < 0) throw new BrokenDatabase('its host has sent too many bytes')
      chunks.push(Buffer.from(chunk))
    }
    const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs, stdoutTo })
    if (result.code !== 0) throw new BrokenDatabase(`it cannot be read: ${result.stderr.trim().slice(0, 200)}`)
    return Buffer.concat(chunks)
  })
}

const readRanges = shellFile(import.meta.url, './read-ranges.sh')

/** Returns undefined if the database is damaged or its host fails. An interruption or a bug still throws. */
export function unlessFailing<T>(
  { signal }: Pick<ObserveContext, 'signal'>,
  reading: Promise<T>,
): Promise<T | undefined> {
  return reading.catch((error: unknown) => {
    if (signal.aborted || !(error instanceof BrokenDatabase || error instanceof DeployError)) throw error
    return undefined
  })
}

/**
 * `reader` is synchronous. Whenever it needs bytes that are missing, they are fetched and it starts again. So the number
 * of rounds grows with the depth of a bucket's tree, not with its size.
 */
export async function readInParts<T>(
  reader: PageReader<T>,
  { sizeBytes, maxBytes = usualMaxBytes }: Limits,
  fetch: (ranges: readonly Range[]) => Promise<Uint8Array>,
): Promise<T> {
  const bytes = new FetchedBytes()
  let remainingBytes = maxBytes
  for (let round = 0; round < maxRounds; round++) {
    try {
      return reader(bytes.read, sizeBytes)
    } catch (error) {
      if (!(error instanceof NotFetched)) throw error
    }
    const ranges = bytes.takeMissing()
    if ((remainingBytes -= totalBytes(ranges)) < 0) break
    bytes.add(ranges, await fetch(ranges))
  }
  throw new BrokenDatabase('too many of its pages are needed')
}

/** Enough for three million leases. */
const usualMaxBytes = 256 * 2 ** 20
/** Only a forged file needs more. */
const maxRounds = 256
