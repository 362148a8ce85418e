import { buffer } from 'node:stream/consumers'
import { gunzipSync, gzipSync } from 'node:zlib'

import { extract, pack } from 'tar-stream'

import type { StateFiles } from '../files.ts'

/** The limit for the unpacked size, so that a small archive cannot exhaust the memory. */
const largestContent = 256 * 2 ** 20

export async function packArchive(files: StateFiles): Promise<Buffer> {
  const archive = pack()
  for (const [name, bytes] of files) archive.entry({ name, mode: 0o600 }, bytes)
  archive.finalize()
  return gzipSync(await buffer(archive))
}

/** Throws unless the archive has only plain files, which can all be written below one directory. */
export async function unpackArchive(gzipped: Buffer): Promise<StateFiles> {
  const archive = extract()
  archive.end(gunzipSync(gzipped, { maxOutputLength: largestContent }))
  const files = new Map<string, Buffer>()
  for await (const entry of archive) {
    const { name, type } = entry.header
    if (type !== 'file' || !staysInside(name) || files.has(name)) throw new Error('the archive has a wrong entry')
    files.set(name, await buffer(entry as AsyncIterable<Uint8Array>))
  }
  for (const name of files.keys())
    for (const { index } of name.matchAll(/\//g))
      if (files.has(name.slice(0, index))) throw new Error('a file of the archive is a directory too')
  return files
}

function staysInside(path: string): boolean {
  const isName = (part: string): boolean => !['', '.', '..'].includes(part) && part.length <= 255
  return path.length <= 1024 && !path.includes('\0') && path.split('/').every(isName)
}
