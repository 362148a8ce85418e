import { existsSync, readdirSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { debianMissing } from '../lab/debian.ts'
import { cache } from '../lab/folders.ts'
import { labHost, type NodeName } from '../lab/lab.ts'
import { LabError, mustRun } from '../lab/process.ts'
import { ownApt } from '../lab/releases/apt.ts'
import { architecture } from '../lab/releases/versions.ts'

const onHost = '/var/cache/apt/archives'

/** Copies these packages of Debian 12 to the host, because the lab's hosts have no network. Returns their paths there. */
export async function copyPackages(host: NodeName, names: readonly string[]): Promise<string[]> {
  const folder = await downloaded(names)
  await mustRun('docker', ['cp', `${folder}/.`, `${labHost(host).container}:${onHost}`])
  return readdirSync(folder).map((name) => join(onHost, name))
}

const downloads = new Map<string, Promise<string>>()

async function downloaded(names: readonly string[]): Promise<string> {
  const place = join(cache, 'packages', names.join('+'))
  if (existsSync(place)) return place
  // All hosts ask at the same time.
  const running = downloads.get(place) ?? download(place, names).finally(() => downloads.delete(place))
  downloads.set(place, running)
  return running
}

async function download(place: string, names: readonly string[]): Promise<string> {
  const missing = debianMissing()
  if (missing !== undefined) throw new LabError(`Debian's packages: ${missing}`)
  await mkdir(join(cache, 'packages'), { recursive: true })
  const folder = await mkdtemp(join(cache, 'packages', '.new-'))
  try {
    const files = join(folder, 'files')
    await mkdir(files)
    const apt = await ownApt('bookworm', join(folder, 'apt'))
    await mustRun('apt-get', [...apt, 'update'], { timeoutMs: 180_000 })
    const wanted = names.map((name) => `${name}:${architecture}`)
    await mustRun('apt-get', [...apt, 'download', ...wanted], { cwd: files, timeoutMs: 180_000 })
    // Another lab may have downloaded the same meanwhile.
    await rename(files, place).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error
    })
    return place
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
