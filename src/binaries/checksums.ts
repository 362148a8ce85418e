import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'

import { hasBlake2b } from '#base/algorithms.ts'

/** Finds the checksum of a file in the output of `sha256sum`, in text or binary mode. */
export function checksumInList(sums: string, file: string): string | undefined {
  for (const line of sums.split('\n')) {
    const match = /^([0-9a-f]{64}) [ *](?:\.\/)?(.+?)\r?$/i.exec(line)
    if (match?.[1] !== undefined && match[2] === file) return match[1].toLowerCase()
  }
  return undefined
}

/** Checksums in hex. */
export interface Sums {
  sha256: string
  /** BLAKE2b with 512 bits, which hosts verify in a fifth of the time of SHA-256. Absent in FIPS mode. */
  blake2b?: string | undefined
}

export class SumsOfStream {
  readonly #sha256 = createHash('sha256')
  readonly #blake2b = hasBlake2b() ? createHash('blake2b512') : undefined

  update(chunk: Uint8Array): void {
    this.#sha256.update(chunk)
    this.#blake2b?.update(chunk)
  }

  digest(): Sums {
    return { sha256: this.#sha256.digest('hex'), blake2b: this.#blake2b?.digest('hex') }
  }
}

export async function readSums(path: string, signal: AbortSignal): Promise<Sums> {
  const sums = new SumsOfStream()
  for await (const chunk of createReadStream(path, { signal })) sums.update(chunk as Uint8Array)
  return sums.digest()
}

export async function readSha256(path: string, signal: AbortSignal): Promise<string> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(path), hash, { signal })
  return hash.digest('hex')
}
