import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { debianMirror, debianMissing, debianProxy, hasUpdates } from './debian.ts'
import { folders } from './folders.ts'
import { LabError, mustRun, run } from './process.ts'
import { ownApt } from './releases/apt.ts'
import { architecture } from './releases/versions.ts'
import { suites, type Suite } from './suites.ts'
import { needProgram, rootTarball } from './systems/root-tarball.ts'

/**
 * The image has few packages, because etcd-deploy must work without python, curl and openssl. `LAB_PACKAGES` adds those that the other
 * tools of the benchmark need.
 */
const basePackages = ['systemd', 'systemd-sysv', 'dbus', 'openssh-server', 'iproute2', 'sudo', 'iptables', 'procps']
export const packages = [...basePackages, ...(process.env['LAB_PACKAGES']?.split(' ') ?? [])]

/** Docker's images of Debian forbid packages to start their services. */
const policy = { path: 'usr/sbin/policy-rc.d', text: '#!/bin/sh\nexit 101\n' }

const contents = createHash('sha256')
  .update([...packages, policy.path].join(' '))
  .digest('hex')
  .slice(0, 8)

/** Returns Debian's image if the engine has it or can pull it. Otherwise debootstrap creates a base image that is like it. */
export async function baseImage(suite: Suite, say: (line: string) => void): Promise<string> {
  const wanted = suites[suite]
  const ownBase = `etcd-deploy-lab-base:${suite}-${contents}`
  if ('system' in wanted) {
    await mustRun('docker', ['import', await rootTarball({ ...wanted.system, packages }), ownBase])
    return ownBase
  }
  for (const image of 'image' in wanted ? [wanted.image, ownBase] : [ownBase]) {
    if ((await run('docker', ['image', 'inspect', image])).code === 0) return image
  }
  const tarball = join(folders.base, `${suite}-${architecture}-${contents}.tar`)
  if (!existsSync(tarball)) {
    if ('image' in wanted) {
      const pull = await run('docker', ['pull', wanted.image], { timeoutMs: 300_000 })
      if (pull.code === 0) return wanted.image
      const missing = debianMissing() ?? (process.getuid?.() === 0 ? undefined : 'debootstrap needs root')
      if (missing !== undefined)
        throw new LabError(
          `${wanted.image} can't be pulled (${pull.stderr.trim()}) or built on this machine: ${missing}`,
        )
    }
    say(`no image of ${suite} can be pulled: building one from Debian's packages (about a minute)`)
    await needProgram('debootstrap', 'debootstrap')
    await debootstrap(suite, tarball, await debianMirror()).catch((error: Error) => {
      // Mirrors drop a release some time after its end. Its main index has no expiry date.
      if (!('archive' in wanted)) throw error
      say(`${error.message}\ntrying ${wanted.archive}`)
      return debootstrap(suite, tarball, wanted.archive)
    })
  }
  await mustRun('docker', ['import', tarball, ownBase])
  return ownBase
}

async function debootstrap(suite: Suite, tarball: string, mirror: string): Promise<void> {
  await mkdir(folders.base, { recursive: true })
  const folder = await mkdtemp(join(folders.base, '.making-'))
  try {
    const made = join(folder, 'root')
    const args = ['--variant=minbase', `--include=${packages.join(',')}`, suite, made, mirror]
    const proxy = await debianProxy()
    await mustRun('debootstrap', args, { timeoutMs: 600_000, ...(proxy ? { env: { http_proxy: proxy } } : {}) })
    await writeFile(join(made, policy.path), policy.text, { mode: 0o755 })
    await rm(join(made, archives), { recursive: true, force: true })
    if (hasUpdates(suite)) await installUpdates(suite, made, join(folder, 'apt'))
    // `docker import` has created empty images when it read from a pipe.
    await mustRun('tar', ['-C', made, '-cf', join(folder, 'base.tar'), '.'])
    await rename(join(folder, 'base.tar'), tarball)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

const archives = 'var/cache/apt/archives'

/** debootstrap knows only one source. Only this machine's apt may reach the mirror, so it downloads the updates. */
async function installUpdates(suite: Suite, root: string, scratch: string): Promise<void> {
  await mkdir(join(root, archives, 'partial'), { recursive: true })
  const pathSettings = [
    `Dir::State::status=${root}/var/lib/dpkg/status`,
    `Dir::Cache::archives=${join(root, archives)}`,
  ]
  const apt = [...(await ownApt(suite, scratch)), ...pathSettings.flatMap((setting) => ['-o', setting])]
  for (const words of [['update'], ['dist-upgrade', '-y', '--download-only', '--no-install-recommends']])
    await mustRun('apt-get', [...apt, ...words], { timeoutMs: 300_000 })
  const files = (await readdir(join(root, archives))).filter((name) => name.endsWith('.deb'))
  const install = [
    'apt-get',
    'install',
    '-y',
    '-o',
    'Dpkg::Options::=--force-unsafe-io',
    '-o',
    'Dir::Etc::sourcelist=/dev/null',
  ]
  if (files.length > 0)
    await mustRun('chroot', [root, ...install, ...files.map((name) => join('/', archives, name))], {
      env: { DEBIAN_FRONTEND: 'noninteractive' },
      timeoutMs: 300_000,
    })
  await rm(join(root, archives), { recursive: true })
}
