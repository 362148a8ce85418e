import { DeployError } from '#base/errors.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { BrokenDatabase, type ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import type { ObserveContext } from '../hosts.ts'

export type PageReader<T> = (read: ReadBytes, sizeBytes: number) => T

/** Reads a few pages of a file that does not change, and leaves it on its host. Throws `BrokenDatabase`. */
export function readOnHost<T>(
  { connections, signal }: Pick<ObserveContext, 'connections' | 'signal'>,
  { host, path, sizeBytes, timeoutMs = 60_000 }: { host: string; path: string; sizeBytes: number; timeoutMs?: number },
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
    const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs, stdoutTo })
    if (result.code !== 0) throw new BrokenDatabase(`it cannot be read: ${result.stderr.trim().slice(0, 200)}`)
    return Buffer.concat(chunks)
  })
}

export function unlessFailing<T>(
  { signal }: Pick<ObserveContext, 'signal'>,
  reading: Promise<T>,
): Promise<T | undefined> {
  return reading.catch((error: unknown) => {
    if (signal.aborted || !(error instanceof BrokenDatabase || error instanceof DeployError)) throw error
    return undefined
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
