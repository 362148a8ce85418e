import { createReadStream, createWriteStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'

import { DeployError } from '#base/errors.ts'
import type { Architecture } from '#inventory/model.ts'
import { binaryNames, readStamp, type BinaryName, type CacheEntry, type Stamp } from './cache.ts'
import { refuseOtherVersion } from './check-version.ts'
import { SumsOfStream, type Sums } from './checksums.ts'
import { checkElf } from './elf.ts'
import { readTarball, type TarEntry } from './tar.ts'

/** A release tarball, the directory to unpack it into, and the version and architecture that it must have. */
export interface Unpacking {
  tarball: string
  folder: string
  version: string
  arch: Architecture
  signal: AbortSignal
}

/** Unpacks only etcd, etcdctl and etcdutl, which must be regular files directly in the release's top directory. */
export async function unpack({ tarball, ...into }: Unpacking): Promise<CacheEntry['files']> {
  return checkedFiles(await extract(tarball, into.folder, into.signal), into)
}

/**
 * Checks the version and architecture of the programs in `folder`, a new directory of the download cache, and
 * compresses them. `sums` has their checksums. Returns their description for the cache.
 */
export async function checkedFiles(
  sums: ReadonlyMap<BinaryName, Sums>,
  { folder, version, arch, signal }: Omit<Unpacking, 'tarball'>,
): Promise<CacheEntry['files']> {
  for (const name of sums.keys()) {
    await checkElf(join(folder, name), name, arch)
    await refuseOtherVersion(join(folder, name), name, version)
  }
  const files = await Promise.all(
    [...sums].map(async ([name, itsSums]) => {
      const path = join(folder, name)
      return [
        name,
        { path, ...itsSums, ...(await readStamp(path)), gzip: await compress(path, `${path}.gz`, signal) },
      ] as const
    }),
  )
  return Object.fromEntries(files)
}

/** Compresses a file for the transfer. A higher level would need 50 % more time to save another 2 %. */
export async function compress(path: string, to: string, signal: AbortSignal): Promise<{ path: string } & Stamp> {
  const out = createWriteStream(to, { flags: 'wx', mode: 0o600, flush: true })
  await pipeline(createReadStream(path), createGzip({ level: 4 }), out, { signal })
  return { path: to, ...(await readStamp(to)) }
}

async function extract(tarball: string, folder: string, signal: AbortSignal): Promise<Map<BinaryName, Sums>> {
  const sums = new Map<BinaryName, Sums>()
  let topFolder: string | undefined
  try {
    await readTarball(tarball, signal, async (entry) => {
      const binary = programIn(entry)
      if (binary === undefined) return
      topFolder ??= binary.top
      if (sums.has(binary.name) || binary.top !== topFolder)
        throw new Error(`the archive contains ${binary.name} twice`)
      if (!entry.isFile) throw new Error(`${entry.name} is not a regular file`)
      sums.set(binary.name, await writeOut(entry, join(folder, binary.name)))
    })
    for (const name of ['etcd', 'etcdctl'] as const)
      if (!sums.has(name)) throw new Error(`the archive has no ${name} directly in its top directory`)
  } catch (error) {
    signal.throwIfAborted()
    // An error of the file system, such as a full disk, says nothing about the archive.
    if ((error as NodeJS.ErrnoException).syscall !== undefined) throw error
    throw new DeployError({
      message: `${tarball} is not a complete release of etcd`,
      tried: `unpack ${tarball}`,
      answered: (error as Error).message,
      next: [
        'Download it again, and compare its `sha256sum` with SHA256SUMS of the release.',
        'A release of etcd is a gzipped tar archive with one top directory that contains etcd, etcdctl and (since 3.5) etcdutl.',
      ],
      cause: error,
    })
  }
  return sums
}

/** If the entry is one of etcd's programs directly in a top directory, returns the names of both. */
function programIn(entry: TarEntry): { top: string; name: BinaryName } | undefined {
  const parts = entry.name.replace(/^\.\//, '').split('/')
  const [top, last] = parts
  const name = binaryNames.find((each) => each === last)
  if (parts.length !== 2 || top === undefined || top === '' || top === '..' || name === undefined) return undefined
  return { top, name }
}

async function writeOut(entry: TarEntry, path: string): Promise<Sums> {
  const sums = new SumsOfStream()
  const file = await open(path, 'wx', 0o600)
  try {
    for await (const chunk of entry.data) {
      sums.update(chunk)
      await file.writeFile(chunk)
    }
    await file.sync()
  } finally {
    await file.close()
  }
  return sums.digest()
}
