import type { Architecture, BinarySource } from '#inventory/model.ts'
import { cacheFolder, readEntry, type BinaryFile, type BinaryFiles } from './cache.ts'
import { releaseKey, type RemoteSource } from './release.ts'

/** Which binaries of etcd are needed, and where the inventory says that they come from. */
export interface BinaryRequest {
  source: BinarySource
  /** The complete version, such as `3.6.18`. */
  version: string
  arch: Architecture
  /** Receives the downloaded bytes. `total` is undefined if the server does not send the size. */
  onProgress?: (done: number, total: number | undefined) => void
  signal: AbortSignal
  cacheDir?: string
}

/** Where the binaries are: in files on this machine (the controller), or installed on the hosts. */
export type AvailableBinaries =
  | {
      kind: 'files'
      version: string
      arch: Architecture
      files: Required<Pick<BinaryFiles, 'etcd' | 'etcdctl'>> & BinaryFiles
    }
  /** The hosts already have the binaries. */
  | { kind: 'installed'; version: string; arch: Architecture; path: string }

/** Like `getBinaries`, but returns undefined instead of downloading or building. */
export async function cachedBinaries(request: BinaryRequest): Promise<AvailableBinaries | undefined> {
  const { source } = request
  // A local source needs no download.
  if ('path' in source) return getBinaries(request)
  return (await cachedRelease(source, request, cacheFolder(request.cacheDir))) === undefined
    ? undefined
    : getBinaries(request)
}

/** Returns verified etcd binaries on the controller. For cached ones, it only compares size and time of the files. */
export async function getBinaries(request: BinaryRequest): Promise<AvailableBinaries> {
  const { source, version, arch } = request
  if (source.kind === 'installed') return { kind: 'installed', version, arch, path: source.path }
  request.signal.throwIfAborted()
  const cache = cacheFolder(request.cacheDir)
  const files = await obtainFiles(source, request, cache)
  return { kind: 'files', version, arch, files: withoutStamps(files) as { etcd: BinaryFile; etcdctl: BinaryFile } }
}

// Load the modules that hash, unpack or download only if the cache has no entry.
async function obtainFiles(
  source: Exclude<BinarySource, { kind: 'installed' }>,
  request: BinaryRequest,
  cache: string,
): Promise<BinaryFiles> {
  if (source.kind === 'folder') return (await import('./local.ts')).fromFolder(source.path, request, cache)
  if (source.kind === 'file') return (await import('./local.ts')).fromTarball(source, request, cache)
  const known = await cachedRelease(source, request, cache)
  if (known !== undefined) return known
  const key = releaseKey(source, request)
  // The kind `source` builds etcd from its source code.
  if (source.kind === 'source') return (await import('./from-source.ts')).fromSource(request, cache, key)
  return (await import('./download-release.ts')).downloadRelease(source, request, cache, key)
}

/** Returns the files in the cache, unless the inventory demands another checksum than their tarball had. */
async function cachedRelease(
  source: RemoteSource,
  request: BinaryRequest,
  cache: string,
): Promise<BinaryFiles | undefined> {
  const entry = await readEntry(cache, releaseKey(source, request))
  const pinned = source.kind === 'source' ? undefined : source.sha256?.toLowerCase()
  return pinned === undefined || entry?.tarball?.sha256 === pinned ? entry?.files : undefined
}

/** Drops the modification times, with which the cache recognises changed files. */
function withoutStamps(files: BinaryFiles): BinaryFiles {
  return Object.fromEntries(
    Object.entries(files).map(([name, { path, size, sha256, blake2b, gzip }]) => [
      name,
      { path, size, sha256, blake2b, ...(gzip && { gzip: { path: gzip.path, size: gzip.size } }) },
    ]),
  )
}
