import { join, resolve } from 'node:path'

import { DeployError, exitCode } from '#base/errors.ts'
import type { BinarySource } from '#inventory/model.ts'
import { binaryNames, fillFolder, readEntry, readStamp, type BinaryName, type CacheEntry, type Stamp } from './cache.ts'
import { refuseOtherVersion } from './check-version.ts'
import { readSha256, readSums } from './checksums.ts'
import { checkElf } from './elf.ts'
import type { BinaryRequest } from './get.ts'
import { shortHash } from './release.ts'
import { compress, unpack } from './unpack.ts'

/** Unpacks the user's tarball into the cache, and again if it has changed. */
export async function fromTarball(
  source: Extract<BinarySource, { kind: 'file' }>,
  { version, arch, signal }: BinaryRequest,
  cache: string,
): Promise<CacheEntry['files']> {
  const path = resolve(source.path)
  const stamp = await stampOrRefuse(path)
  const expected = source.sha256?.toLowerCase()
  const key = `${version}-${arch}-file-${shortHash(path)}`
  const cached = await readEntry(cache, key)
  const unchanged = cached?.tarball?.stamp?.size === stamp.size && cached.tarball.stamp.mtimeMs === stamp.mtimeMs
  // Use the cache if the tarball has the same size and time, and the inventory demands no other checksum.
  if (cached !== undefined && unchanged && (expected ?? cached.tarball?.sha256) === cached.tarball?.sha256)
    return cached.files
  const sha256 = await readSha256(path, signal)
  if (expected !== undefined && sha256 !== expected)
    throw new DeployError({
      code: 'checksum-mismatch',
      message: `${path} is not the file that the inventory's sha256 names`,
      tried: `sha256 of ${path}`,
      answered: sha256,
      next: `The inventory has ${expected}: use that file, or correct \`sha256\`.`,
    })
  const entry = await fillFolder(cache, key, async (folder) => {
    const files = await unpack({ tarball: path, folder, version, arch, signal })
    return { v: 3, tarball: { sha256, stamp }, files }
  })
  return entry.files
}

/** Uses binaries directly from the user's directory. The cache has their checksums and compressed copies. */
export async function fromFolder(
  path: string,
  { version, arch, signal }: BinaryRequest,
  cache: string,
): Promise<CacheEntry['files']> {
  const folder = resolve(path)
  const key = `${version}-${arch}-folder-${shortHash(folder)}`
  const cached = await readEntry(cache, key)
  // etcdutl exists since 3.5.
  const etcdutl = await readStamp(join(folder, 'etcdutl')).catch(() => undefined)
  // `readEntry` has checked the files that the entry lists, but would not notice that etcdutl was added.
  if (cached?.files.etcd?.gzip !== undefined && (cached.files.etcdutl === undefined) === (etcdutl === undefined))
    return cached.files
  const names = binaryNames.filter((name) => name !== 'etcdutl' || etcdutl !== undefined)
  const stamps = new Map<BinaryName, Stamp>()
  for (const name of names) {
    const file = join(folder, name)
    stamps.set(name, await stampOrRefuse(file))
    await checkElf(file, name, arch)
    await refuseOtherVersion(file, name, version)
  }
  const entry = await fillFolder(cache, key, async (inCache) => {
    const files = [...stamps].map(async ([name, stamp]) => {
      const file = join(folder, name)
      const gzip = await compress(file, join(inCache, `${name}.gz`), signal)
      return [name, { path: file, ...(await readSums(file, signal)), ...stamp, gzip }] as const
    })
    return { v: 3, files: Object.fromEntries(await Promise.all(files)) }
  })
  return entry.files
}

async function stampOrRefuse(path: string): Promise<Stamp> {
  try {
    return await readStamp(path)
  } catch (error) {
    throw new DeployError({
      message: `${path} cannot be read`,
      tried: `read ${path}, which is set in \`binaries\` in the inventory`,
      answered: (error as Error).message,
      next: 'Correct the path: relative paths start at the directory of the inventory.',
      exitCode: exitCode.usage,
      cause: error,
    })
  }
}
