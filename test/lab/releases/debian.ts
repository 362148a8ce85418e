import { readdir } from 'node:fs/promises'
import { join } from 'node:path'

import { debianMissing } from '../debian.ts'
import { LabError, mustRun } from '../process.ts'
import { ownApt } from './apt.ts'
import { packRelease } from './tarball.ts'
import { architecture, programsOf } from './versions.ts'

/** Repacks Debian's build of this version. It depends only on libc, so it runs on the same and newer releases of Debian. */
export async function debianRelease(
  version: string,
  suite: string,
  folder: string,
  arch = architecture,
): Promise<void> {
  const missing = debianMissing()
  if (missing !== undefined) throw new LabError(missing)
  const apt = await ownApt(suite, join(folder, 'apt'), arch)
  await mustRun('apt-get', [...apt, 'update'], { timeoutMs: 180_000 })
  const unpacked = join(folder, 'unpacked')
  for (const name of ['etcd-server', 'etcd-client']) {
    const offered = await packageVersions(apt, name)
    const wanted = offered.find((each) => each.startsWith(`${version}+`) || each.startsWith(`${version}-`))
    if (wanted === undefined)
      throw new LabError(`Debian ${suite} offers ${name} in these versions: ${offered.join(', ') || 'none'}`)
    await mustRun('apt-get', [...apt, 'download', `${name}:${arch}=${wanted}`], {
      cwd: folder,
      timeoutMs: 180_000,
    })
  }
  const packages = (await readdir(folder)).filter((name) => name.endsWith('.deb'))
  for (const name of packages) await mustRun('dpkg', ['-x', join(folder, name), unpacked])
  const programs = programsOf(version).map((program) => join(unpacked, 'usr/bin', program))
  await packRelease(version, programs, folder, arch)
}

async function packageVersions(apt: string[], name: string): Promise<string[]> {
  const madison = await mustRun('apt-cache', [...apt, 'madison', name])
  return madison
    .split('\n')
    .map((line) => line.split('|')[1]?.trim() ?? '')
    .filter((version) => version !== '')
}
