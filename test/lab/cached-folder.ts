import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'

const filling = new Map<string, Promise<void>>()

/**
 * Creates a directory in the lab's cache, unless it exists. It appears only when complete, as several hosts and labs may
 * ask at the same time. `make` works in a scratch directory, and returns the part of it to keep.
 */
export async function cachedFolder(place: string, make: (scratch: string) => Promise<string>): Promise<string> {
  if (existsSync(place)) return place
  const running = filling.get(place) ?? fill(place, make).finally(() => filling.delete(place))
  filling.set(place, running)
  await running
  return place
}

async function fill(place: string, make: (scratch: string) => Promise<string>): Promise<void> {
  await mkdir(dirname(place), { recursive: true })
  const scratch = await mkdtemp(join(dirname(place), '.new-'))
  try {
    await rename(await make(scratch), place).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error
    })
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}
