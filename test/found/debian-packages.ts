import { readdirSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'

import { cachedFolder } from '../lab/cached-folder.ts'
import { debianMissing } from '../lab/debian.ts'
import { cache } from '../lab/folders.ts'
import { labHost, type NodeName } from '../lab/lab.ts'
import { LabError, mustRun } from '../lab/process.ts'
import { ownApt } from '../lab/releases/apt.ts'
import { architecture } from '../lab/releases/versions.ts'

const onHost = '/var/cache/apt/archives'

/** Copies these packages of Debian 12 to the host, because the lab's hosts have no network. Returns their paths there. */
export async function copyPackages(host: NodeName, names: readonly string[]): Promise<string[]> {
  const folder = await cachedFolder(join(cache, 'packages', names.join('+')), (scratch) => download(scratch, names))
  await mustRun('docker', ['cp', `${folder}/.`, `${labHost(host).container}:${onHost}`])
  return readdirSync(folder).map((name) => join(onHost, name))
}

async function download(folder: string, names: readonly string[]): Promise<string> {
  const missing = debianMissing()
  if (missing !== undefined) throw new LabError(`Debian's packages: ${missing}`)
  const files = join(folder, 'files')
  await mkdir(files)
  const apt = await ownApt('bookworm', join(folder, 'apt'))
  await mustRun('apt-get', [...apt, 'update'], { timeoutMs: 180_000 })
  const wanted = names.map((name) => `${name}:${architecture}`)
  await mustRun('apt-get', [...apt, 'download', ...wanted], { cwd: files, timeoutMs: 180_000 })
  return files
}
