import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rename } from 'node:fs/promises'
import { join } from 'node:path'

import { debianKeyring, debianMirror, debianMissing } from '../debian.ts'
import { folders } from '../folders.ts'
import { LabError, mustRun, run } from '../process.ts'

/** A system of which Debian has no image. */
export interface System {
  suite: string
  architecture: 'amd64' | 'arm64'
  packages: readonly string[]
  /** These come from Debian's unstable suite, with the libraries that they need. */
  fromSid?: readonly string[]
  /** Runs in the new system. */
  script?: string
}

/** Returns a tarball with the root directory of this system. Building it takes some minutes, so it is cached. */
export async function rootTarball(system: System): Promise<string> {
  const { suite, architecture, packages, fromSid, script = ':' } = system
  const contents = createHash('sha256').update(JSON.stringify(system)).digest('hex').slice(0, 8)
  const tarball = join(folders.base, `${suite}-${architecture}-${contents}.tar`)
  if (existsSync(tarball)) return tarball
  await needProgram('mmdebstrap', 'mmdebstrap')
  await mkdir(folders.base, { recursive: true })
  const mirror = await debianMirror()
  // The index of sid expires after a week, and a mirror may be older. Its signature is still checked.
  const sources = [suite, ...(fromSid ? ['sid'] : [])].map(
    (each) => `deb [signed-by=${debianKeyring} check-valid-until=no] ${mirror} ${each} main`,
  )
  const install = `apt-get install -y --no-install-recommends -t sid ${fromSid?.join(' ')}`
  const hooks = [
    // Only this machine's apt may reach the mirror, but it would also install on this machine.
    ...(fromSid ? [`APT_CONFIG=$MMDEBSTRAP_APT_CONFIG ${install} --download-only`, `chroot "$1" ${install}`] : []),
    'chroot "$1" sh -ec "$LAB_SCRIPT"',
  ]
  const options = [
    '--variant=minbase',
    '--format=tar',
    `--architectures=${architecture}`,
    `--include=${packages.join(',')}`,
    `--aptopt=APT::Default-Release "${suite}"`,
    '--dpkgopt=force-unsafe-io',
    ...hooks.map((hook) => `--customize-hook=${hook}`),
  ]
  // Two labs may ask at the same time.
  const part = `${tarball}.${process.pid}.part`
  await mustRun('mmdebstrap', [...options, suite, part, ...sources], {
    env: { LAB_SCRIPT: script },
    timeoutMs: 1_800_000,
  })
  await rename(part, tarball)
  return tarball
}

/** Installs the Debian package of a program that this machine lacks. */
export async function needProgram(program: string, debianPackage: string): Promise<void> {
  const missing = debianMissing() ?? (process.getuid?.() === 0 ? undefined : 'it needs root')
  if (missing !== undefined) throw new LabError(`the lab cannot use ${program}: ${missing}`)
  if ((await run('sh', ['-c', 'command -v "$0"', program])).code !== 0)
    await mustRun('apt-get', ['install', '-y', '--no-install-recommends', debianPackage])
}
