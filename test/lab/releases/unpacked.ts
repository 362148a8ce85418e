import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'

import { cachedFolder } from '../cached-folder.ts'
import { debianMissing } from '../debian.ts'
import { cache } from '../folders.ts'
import { mustRun } from '../process.ts'
import { ownApt } from './apt.ts'

/** Returns the directory in the lab's cache with these unpacked Debian packages, or the reason why they are not available. */
export async function unpackedPackages(
  name: string,
  packages: readonly string[],
): Promise<{ folder: string } | { reason: string }> {
  const directory = join(cache, name)
  if (existsSync(directory)) return { folder: directory }
  const missing = debianMissing()
  if (missing !== undefined) return { reason: missing }
  try {
    return { folder: await cachedFolder(directory, (scratch) => unpack(scratch, packages)) }
  } catch (error) {
    return { reason: error instanceof Error ? error.message : String(error) }
  }
}

async function unpack(folder: string, packages: readonly string[]): Promise<string> {
  const apt = await ownApt('bookworm', join(folder, 'apt'))
  await mustRun('apt-get', [...apt, 'update'], { timeoutMs: 180_000 })
  await mustRun('apt-get', [...apt, 'download', ...packages], { cwd: folder, timeoutMs: 180_000 })
  for (const name of (await readdir(folder)).filter((each) => each.endsWith('.deb'))) {
    await mustRun('dpkg', ['-x', join(folder, name), join(folder, 'unpacked')])
  }
  return join(folder, 'unpacked')
}
