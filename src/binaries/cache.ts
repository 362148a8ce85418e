import { randomBytes } from 'node:crypto'
import { chmod, mkdir, readdir, readFile, rm, stat } from 'node:fs/promises'
import { homedir } from 'node:os'
import { isAbsolute, join } from 'node:path'

import { makeDirectory, syncPath, writeFiles } from '#base/durable-files.ts'
import { DeployError } from '#base/errors.ts'
import type { Sums } from './checksums.ts'

export const binaryNames = ['etcd', 'etcdctl', 'etcdutl'] as const
export type BinaryName = (typeof binaryNames)[number]

/** One of etcd's programs on this machine, with its checksums. */
export interface BinaryFile extends Sums {
  path: string
  size: number
  /** A compressed copy, which is sent to the hosts. */
  gzip?: { path: string; size: number }
}

export type BinaryFiles = Partial<Record<BinaryName, BinaryFile>>

/**
 * Shows whether a file has changed. Faster than a checksum, and enough in a directory that only its owner can write.
 */
export interface Stamp {
  size: number
  mtimeMs: number
}

/**
 * The cache keeps etcd's binaries on this machine. For each `key` (such as `3.6.18-amd64-official`), it has a directory
 * with the files, and this entry in `KEY.json`. Only listed files are used, and the entry is written atomically after
 * them.
 */
export interface CacheEntry {
  /** The version of this format. An entry with another version is ignored. */
  v: 3
  /** The source of the binaries. `stamp` is set if it is a file of the user, which may change. */
  tarball?: { sha256: string; stamp?: Stamp }
  files: Partial<Record<BinaryName, BinaryFile & Stamp & { gzip?: { path: string } & Stamp }>>
}

export function cacheFolder(cacheDir?: string): string {
  if (cacheDir !== undefined) return cacheDir
  const xdg = process.env.XDG_CACHE_HOME
  const home = xdg !== undefined && isAbsolute(xdg) ? xdg : join(homedir(), '.cache')
  return join(home, 'etcd-deploy', 'binaries')
}

/**
 * Reads an entry from the directory `cache`. Returns undefined if there is none, or if one of its files has changed.
 */
export async function readEntry(cache: string, key: string): Promise<CacheEntry | undefined> {
  const entry = await readEntryFile(join(cache, `${key}.json`))
  if (entry === undefined) return undefined
  const unchanged = await Promise.all(filesOf(entry).map((file) => isUnchanged(file.path, file)))
  return unchanged.every(Boolean) ? entry : undefined
}

/**
 * Calls `make`, which fills a new directory and returns its entry. If two processes do this at the same time, each
 * fills its own directory, and the later entry replaces the earlier one. A killed process leaves a directory that no
 * entry lists.
 */
export async function fillFolder(
  cache: string,
  key: string,
  make: (folder: string) => Promise<CacheEntry>,
): Promise<CacheEntry> {
  const folder = uniqueFolderPath(cache, key)
  try {
    await makeCache(cache)
    await mkdir(folder, { mode: 0o700 })
    const entry = await make(folder)
    // Sync the files before the entry lists them: after a power cut, a file may have its size and time, but not its
    // content.
    for (const { path } of filesOf(entry)) if (path.startsWith(`${folder}/`)) syncPath(path)
    writeFiles([{ path: join(cache, `${key}.json`), content: JSON.stringify(entry), publicMode: 0o600 }])
    await removeUnusedDirectories(cache)
    return entry
  } catch (error) {
    await rm(folder, { recursive: true, force: true }).catch(() => {})
    throw explainWriteError(error, cache)
  }
}

export async function readStamp(path: string): Promise<Stamp> {
  const { size, mtimeMs } = await stat(path)
  return { size, mtimeMs }
}

function filesOf(entry: CacheEntry): ({ path: string } & Stamp)[] {
  return Object.values(entry.files).flatMap((file) => (file.gzip === undefined ? [file] : [file, file.gzip]))
}

async function isUnchanged(path: string, expected: Stamp): Promise<boolean> {
  const current = await readStamp(path).catch(() => undefined)
  return current !== undefined && current.size === expected.size && current.mtimeMs === expected.mtimeMs
}

async function readEntryFile(path: string): Promise<CacheEntry | undefined> {
  try {
    const entry = JSON.parse(await readFile(path, 'utf8')) as Partial<CacheEntry>
    return entry.v === 3 && entry.files?.etcd !== undefined && entry.files.etcdctl !== undefined
      ? (entry as CacheEntry)
      : undefined
  } catch {
    return undefined
  }
}

async function makeCache(cache: string): Promise<void> {
  makeDirectory(cache, 0o700)
  await chmod(cache, 0o700)
}

function uniqueFolderPath(cache: string, key: string): string {
  return join(cache, `${key}-${randomBytes(6).toString('hex')}`)
}

const dayMs = 24 * 60 * 60 * 1000

/** Removes unused directories that are at least a day old. Newer ones may still be in use by another process. */
async function removeUnusedDirectories(cache: string): Promise<void> {
  const names = await readdir(cache)
  const entries = await Promise.all(
    names.filter((name) => name.endsWith('.json')).map((name) => readEntryFile(join(cache, name))),
  )
  const listedFiles = entries.flatMap((entry) => (entry === undefined ? [] : filesOf(entry).map(({ path }) => path)))
  for (const name of names.filter((each) => !each.endsWith('.json'))) {
    const path = join(cache, name)
    const stats = await stat(path).catch(() => undefined)
    if (stats === undefined || Date.now() - stats.mtimeMs < dayMs) continue
    if (listedFiles.some((file) => file.startsWith(`${path}/`))) continue
    await rm(path, { recursive: true, force: true })
  }
}

function explainWriteError(thrown: unknown, cache: string): unknown {
  const error = thrown instanceof DeployError ? thrown.cause : thrown
  const code = (error as NodeJS.ErrnoException | undefined)?.code
  if (code === undefined || !['EACCES', 'EPERM', 'ENOENT', 'EROFS', 'ENOSPC', 'EDQUOT', 'ENOTDIR'].includes(code))
    return thrown
  return new DeployError({
    message: `the cache of etcd's binaries cannot be written`,
    tried: `write to ${cache}`,
    answered: (error as Error).message,
    next:
      code === 'ENOSPC' || code === 'EDQUOT'
        ? 'Free about 150 MiB of disk space there, or set XDG_CACHE_HOME to another directory.'
        : 'Set XDG_CACHE_HOME to a directory that you can write to.',
    cause: error,
  })
}
