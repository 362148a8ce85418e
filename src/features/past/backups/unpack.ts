import { createReadStream } from 'node:fs'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip, createZstdDecompress } from 'node:zlib'

import { DeployError, usageError } from '#base/errors.ts'
import { createSecretFile } from '#base/secret-files.ts'

/** A snapshot that can be read. `remove` deletes it if it was unpacked for this run. */
export interface Unpacked {
  path: string
  remove(): Promise<void>
}

/** Unpacks a snapshot that was saved with gzip or zstd, or by K3s as zip. Other files are used as they are. */
export async function unpackedSnapshot(file: string): Promise<Unpacked> {
  const source = await openUnpacking(file)
  if (source === undefined) return { path: file, remove: () => Promise.resolve() }
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-'))
  const path = join(folder, basename(file).replace(/\.(gz|zst|zip)$/, ''))
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true })
  try {
    await pipeline(source, (await createSecretFile(path)).createWriteStream())
    return { path, remove }
  } catch (cause) {
    await remove()
    throw new DeployError({
      message: `${file} cannot be unpacked`,
      answered: cause instanceof Error ? cause.message : String(cause),
      next: `check the file, and the free space in ${tmpdir()} (TMPDIR selects another directory)`,
      cause,
    })
  }
}

async function openUnpacking(file: string): Promise<Readable | undefined> {
  const magicNumber = await readFirstBytes(file)
  if (magicNumber.startsWith('1f8b')) return createReadStream(file).pipe(createGunzip())
  if (magicNumber.startsWith('28b52ffd')) return createReadStream(file).pipe(createZstdDecompress())
  return magicNumber.startsWith('504b0304') ? onlyEntry(file) : undefined
}

/** The first four bytes in hex. Empty if the file cannot be read, which the snapshot's reader then reports. */
async function readFirstBytes(file: string): Promise<string> {
  const handle = await open(file, 'r').catch(() => undefined)
  if (handle === undefined) return ''
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(4), 0, 4, 0)
    return buffer.subarray(0, bytesRead).toString('hex')
  } catch {
    return ''
  } finally {
    await handle.close()
  }
}

/** Opens the first file in a zip archive. K3s puts each snapshot into an archive of its own. */
async function onlyEntry(file: string): Promise<Readable> {
  const { openPromise } = await import('yauzl')
  const zip = await openPromise(file, { autoClose: true })
  for await (const entry of zip.eachEntry()) {
    if (!entry.fileName.endsWith('/')) return zip.openReadStreamPromise(entry)
  }
  throw usageError(`${file} contains no file`)
}
