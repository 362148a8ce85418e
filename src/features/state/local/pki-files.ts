import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

import { removePath, renamePath } from '#base/durable-files.ts'
import { publish } from '#pki/publish.ts'
import { indexPath, isIndex, newestRevision, revisionIn, type StateFiles } from '../files.ts'

/** Reads the cluster's directory in `pki/`. Unchanged files are cached, as a run reads it before each change. */
export function pkiReader(folder: string): () => Map<string, Buffer> {
  const cache = new Map<string, { stamp: string; bytes: Buffer }>()
  const read = (name: string): [string, Buffer][] => {
    const path = join(folder, name.slice('pki/'.length))
    const stats = statSync(path, { bigint: true, throwIfNoEntry: false })
    if (stats === undefined) return []
    const stamp = `${stats.ino} ${stats.size} ${stats.ctimeNs}`
    const cached = cache.get(name)
    // Use the cache only for the files of a revision, which never change. For others, a timestamp is too coarse to show
    // every change.
    const bytes = cached?.stamp === stamp && revisionIn(name) !== undefined ? cached.bytes : readFileSync(path)
    cache.set(name, { stamp, bytes })
    return [[name, bytes]]
  }
  return () => {
    const names = existsSync(folder) ? namesBelow(folder, 'pki') : []
    // Each change of `pki/` adds a numbered directory, a revision, with an index file. Only the newest index is needed.
    const newest = indexPath(newestRevision(names))
    return new Map(names.filter((name) => !isIndex(name) || name === newest).flatMap(read))
  }
}

/** Writes the files as the new directory `folder`. */
export async function writePki(folder: string, files: StateFiles): Promise<void> {
  const inside = [...files].flatMap(([path, bytes]) =>
    path.startsWith('pki/') ? [[path.slice('pki/'.length), bytes] as const] : [],
  )
  // Fill unused revision numbers with placeholders, so that a run which has read an older revision cannot publish one.
  const used = new Set([...files.keys()].map(revisionIn))
  const gaps = Array.from({ length: newestRevision(files.keys()) }, (_, index) => index + 1).filter(
    (each) => !used.has(each),
  )
  const placeholders = gaps.map((revision) => [`${revision}/${placeholder}`, ''] as const)
  removePath(folder)
  const all = Object.fromEntries<Buffer | string>([...inside, ...placeholders])
  await publish(dirname(folder), basename(folder), all, dirname(folder))
}

/** Replaces `folder` with `next`, and moves the old directory to `asideFolder`. */
export function swapPki(folder: string, next: string, asideFolder: string): void {
  if (existsSync(folder)) renamePath(folder, asideFolder)
  renamePath(next, folder)
}

const placeholder = 'superseded'

function namesBelow(folder: string, prefix: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    // Files with `.new-` are still being written. The others are those that macOS leaves in a directory.
    if (/\.new-[\da-f]{12}$|^\.DS_Store$|^\._/.test(entry.name)) return []
    const name = `${prefix}/${entry.name}`
    if (entry.isDirectory()) return namesBelow(join(folder, entry.name), name)
    return entry.isFile() && !(entry.name === placeholder && revisionIn(name) !== undefined) ? [name] : []
  })
}
