import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'

export interface TarEntry {
  name: string
  isFile: boolean
  /** Read it completely, or not at all. */
  data: AsyncIterable<Uint8Array>
}

/** Passes each entry of a gzipped tar archive to `take`, in turn. A damaged archive causes a plain Error. */
export async function readTarball(
  path: string,
  signal: AbortSignal,
  take: (entry: TarEntry) => Promise<void>,
): Promise<void> {
  // Only the first run with a release needs the library.
  const { extract } = await import('tar-stream')
  // Archives from before POSIX name no format. The types of the library lack this option.
  const archive = extract({ allowUnknownFormat: true } as object)
  const takeAll = async (): Promise<void> => {
    for await (const entry of archive) {
      const { name, type, size } = entry.header
      // No file of etcd is that large.
      if (size >= 2 ** 33) throw new Error('the archive contains a file of 8 GiB or more')
      await take({ name, isFile: type === 'file', data: entry as AsyncIterable<Uint8Array> })
      entry.resume()
    }
  }
  // An error of `take` also ends the pipeline, so it is the cause and comes first.
  const results = await Promise.allSettled([
    takeAll(),
    pipeline(createReadStream(path), createGunzip(), archive as unknown as NodeJS.WritableStream, { signal }),
  ])
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as Error] : []))
  // If the archive fails before `take` begins to read, its entry only reports that it was destroyed.
  const cause = errors.find(({ message }) => faults.some(([pattern]) => pattern.test(message))) ?? errors[0]
  if (cause !== undefined) throw reworded(cause)
}

/** The errors of the library have no codes. */
const faults: readonly (readonly [RegExp, string])[] = [
  [/^Unexpected end of data/, 'the archive ends in the middle of a file'],
  [/^Invalid header/, 'the archive has an invalid file size'],
  [/^Invalid tar header/, 'the file is not a tar archive, or is damaged'],
]

function reworded(cause: Error): Error {
  const fault = faults.find(([pattern]) => pattern.test(cause.message))
  return fault === undefined ? cause : new Error(fault[1], { cause })
}
