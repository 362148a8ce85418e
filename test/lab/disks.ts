import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { debianMissing } from './debian.ts'
import { folders } from './folders.ts'
import { LabError, mustRun, run } from './process.ts'

// File systems on loop devices, which lose what was not synced when their power is cut. They are XFS, because ext4 saves the content of
// a renamed file by itself, and so hides mistakes.

const root = join(folders.state, 'disks')
const imageOf = (disk: string): string => join(root, `${disk}.img`)
const mountOf = (disk: string): string => join(root, disk)

/** The directory for the contents of a disk. It exists only while the disk is mounted. */
export function filesOf(disk: string): string {
  return join(mountOf(disk), 'files')
}

export function existingDisks(): string[] {
  return existsSync(root) ? readdirSync(root).flatMap((name) => /^(.+)\.img$/.exec(name)?.[1] ?? []) : []
}

/** Returns why this machine cannot have such disks. On Debian, it installs the tools for XFS first. */
export async function disksMissing(): Promise<string | undefined> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'loop devices need root on Linux'
  const hasTools = async (): Promise<boolean> => (await run('xfs_io', ['-V'])).code === 0
  if (!(await hasTools()) && debianMissing() === undefined) {
    await run('apt-get', ['update'])
    const install = ['-o', 'DPkg::Lock::Timeout=120', 'install', '-y', '--no-install-recommends', 'xfsprogs']
    await run('apt-get', install, { env: { DEBIAN_FRONTEND: 'noninteractive' } })
  }
  if (!(await hasTools())) return 'xfsprogs is not installed'
  try {
    await createDisk('trial')
    return undefined
  } catch (error) {
    return `XFS on a loop device cannot be mounted: ${(error as Error).message}`
  } finally {
    await removeDisk('trial')
  }
}

/** Replaces the disk by an empty one, and returns its directory. */
export async function createDisk(disk: string): Promise<string> {
  await removeDisk(disk)
  mkdirSync(mountOf(disk), { recursive: true })
  writeFileSync(imageOf(disk), '')
  truncateSync(imageOf(disk), 16 * 2 ** 30)
  await mustRun('mkfs.xfs', ['-q', '-K', imageOf(disk)])
  await mount(disk)
  mkdirSync(filesOf(disk))
  await syncDisk(disk)
  return filesOf(disk)
}

export async function syncDisk(disk: string): Promise<void> {
  await mustRun('sync', ['-f', filesOf(disk)])
}

/**
 * Stops the file system at once, without writing its cache or its log. On another path, this command would stop a disk of the machine. So
 * the mount must be a loop device of our own image, and the command gets a path that exists only on it.
 */
export async function cutDisk(disk: string): Promise<void> {
  await refuseForeign(disk)
  await mustRun('xfs_io', ['-x', '-c', 'shutdown', filesOf(disk)])
}

/** Holds up all writes, as for a snapshot. With a session of its own, the command thaws the disk even after Ctrl-C. */
export async function freezeDisk(disk: string, seconds: number): Promise<void> {
  await refuseForeign(disk)
  const script = 'fsfreeze --freeze "$1" && { sleep "$2"; fsfreeze --unfreeze "$1"; }'
  await mustRun('setsid', ['--fork', '--wait', 'sh', '-c', script, 'sh', filesOf(disk), String(seconds)])
}

/** Holds up all writes during `work`. The disk thaws when the pipe to its keeper closes, so also if this process is killed. */
export async function whileFrozen<T>(disk: string, work: () => Promise<T>): Promise<T> {
  await refuseForeign(disk)
  const script = 'fsfreeze --freeze "$1" && { echo frozen; timeout 300 cat; fsfreeze --unfreeze "$1"; }'
  const keeper = spawn('sh', ['-c', `trap '' PIPE; ${script}`, 'sh', filesOf(disk)], { detached: true })
  const ended = once(keeper, 'exit')
  try {
    const isFrozen = await Promise.race([once(keeper.stdout, 'data').then(() => true), ended.then(() => false)])
    if (!isFrozen) throw new LabError(`${filesOf(disk)} could not be frozen`)
    return await work()
  } finally {
    keeper.stdin.destroy()
    await ended
  }
}

async function refuseForeign(disk: string): Promise<void> {
  const mounted = await mountedDevice(disk)
  if (mounted === undefined || !(await readLoopDevices(disk)).includes(mounted))
    throw new LabError(`${mountOf(disk)} is not a loop device of the lab, so it is left alone`)
}

/** Mounts the disk again after a cut. All processes that use it must have ended. */
export async function remountDisk(disk: string): Promise<void> {
  await unmount(disk)
  await mount(disk)
}

export async function removeDisk(disk: string): Promise<void> {
  if (!existsSync(imageOf(disk))) return
  await unmount(disk)
  if (existsSync(mountOf(disk))) rmdirSync(mountOf(disk))
  rmSync(imageOf(disk))
}

async function mount(disk: string): Promise<void> {
  const device = (await mustRun('losetup', ['--find', '--show', imageOf(disk)])).trim()
  await patiently('mount', ['-t', 'xfs', device, mountOf(disk)])
}

async function unmount(disk: string): Promise<void> {
  if ((await mountedDevice(disk)) !== undefined) await patiently('umount', [mountOf(disk)])
  for (const device of await readLoopDevices(disk)) await run('losetup', ['--detach', device])
}

/** A container that starts or ends holds a copy of the machine's mounts for a moment. */
async function patiently(program: string, args: string[]): Promise<void> {
  for (let tries = 0; tries < 50; tries++) {
    if ((await run(program, args)).code === 0) return
    await sleep(100)
  }
  await mustRun(program, args)
}

async function mountedDevice(disk: string): Promise<string | undefined> {
  const { code, stdout } = await run('findmnt', ['--noheadings', '--output', 'SOURCE', '--mountpoint', mountOf(disk)])
  return code === 0 ? stdout.trim() : undefined
}

async function readLoopDevices(disk: string): Promise<string[]> {
  const { stdout } = await run('losetup', ['--noheadings', '--output', 'NAME', '--associated', imageOf(disk)])
  return stdout.split('\n').filter((line) => line !== '')
}
