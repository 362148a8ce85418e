import { open } from 'node:fs/promises'
import { join } from 'node:path'

import { binaryNames, fillFolder, type BinaryName, type CacheEntry } from './cache.ts'
import { readSums, type Sums } from './checksums.ts'
import type { BinaryRequest } from './get.ts'
import { goBuild } from './go-build.ts'
import { checkedFiles } from './unpack.ts'

/** Builds a release and stores the binaries in the cache. */
export async function fromSource(request: BinaryRequest, cache: string, key: string): Promise<CacheEntry['files']> {
  const entry = await fillFolder(cache, key, async (folder) => {
    await goBuild(request, folder, request.signal)
    const sums = new Map<BinaryName, Sums>()
    for (const name of binaryNames) {
      const file = await open(join(folder, name))
      try {
        await file.sync()
      } finally {
        await file.close()
      }
      sums.set(name, await readSums(join(folder, name), request.signal))
    }
    return { v: 3, files: await checkedFiles(sums, { ...request, folder }) }
  })
  return entry.files
}
