import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'

const filling = new Map<string, Promise<void>>()

/**
 * Creates a directory in the lab's cache, unless it exists. It appears only when complete, as several hosts and labs may
 * ask at the same time. `make` works in a scratch directory, and returns the part of it to keep.
 */
export async function cachedFolder(directory: string, make: (scratch: string) => Promise<string>): Promise<string> {
  if (existsSync(directory)) return directory
  const running = filling.get(directory) ?? fill(directory, make).finally(() => filling.delete(directory))
  filling.set(directory, running)
  await running
  return directory
}

async function fill(directory: string, make: (scratch: string) => Promise<string>): Promise<void> {
  await mkdir(dirname(directory), { recursive: true })
  const scratch = await mkdtemp(join(dirname(directory), '.new-'))
  try {
    await rename(await make(scratch), directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error
    })
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}
