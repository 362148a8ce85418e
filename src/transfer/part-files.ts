import { existsSync, linkSync, lstatSync, readdirSync, renameSync, unlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'

import { usageError, type DeployError } from '#base/errors.ts'
import { refuseTracked } from '#base/secret-files.ts'

/** An incomplete download: a hidden file `.NAME.etcd-deploy.PID` that an ended process has left. */
export interface PartFile {
  path: string
  /** The name of its content. */
  name: string
  modifiedMs: number
}

/**
 * Refuses a target that exists, whose directory is missing, or that Git still tracks although it is deleted from the
 * disk.
 */
export function refuseExisting(file: string): void {
  const path = resolve(file)
  if (existsSync(path)) throw alreadyExists(path)
  if (!existsSync(dirname(path)))
    throw usageError(`the directory ${dirname(path)} does not exist`, 'create it, or choose another file')
  refuseTracked(path)
}

/**
 * Lists the incomplete downloads that no other running process owns, the newest first. In a shared directory, the files
 * of other users are left out: they could forge a snapshot.
 */
export function abandonedParts(folder: string): PartFile[] {
  return readdirSync(folder)
    .flatMap((entry) => {
      const [, name, pid] = /^\.(.+)\.etcd-deploy\.([1-9]\d{0,8})$/.exec(entry) ?? []
      if (name === undefined || (Number(pid) !== process.pid && isAlive(Number(pid)))) return []
      const path = join(folder, entry)
      const stats = lstatSync(path, { throwIfNoEntry: false })
      const isOfThisUser = stats?.isFile() === true && stats.uid === (process.geteuid?.() ?? stats.uid)
      return isOfThisUser ? [{ path, name, modifiedMs: stats.mtimeMs }] : []
    })
    .toSorted((a, b) => b.modifiedMs - a.modifiedMs)
}

/**
 * Returns the path for this run's download. With `resumes`, an earlier partial download of the same content is moved
 * there. Partial files that are of no further use are removed.
 */
export async function reservePartFile(
  folder: string,
  name: string,
  resumes: boolean,
): Promise<{ path: string; exists: boolean }> {
  const path = join(folder, `.${name}.etcd-deploy.${process.pid}`)
  const parts = abandonedParts(folder)
  const resumed = resumes ? parts.find((part) => part.name === name) : undefined
  for (const part of parts)
    if (part !== resumed && (part.name === name || Date.now() - part.modifiedMs > maxAgeMs))
      await rm(part.path, { force: true })
  if (resumed !== undefined) renameSync(resumed.path, path)
  return { path, exists: resumed !== undefined }
}

const maxAgeMs = 24 * 3_600_000

/**
 * Gives a finished download its final name. Uses a hard link, which fails if the file has been created meanwhile. Falls
 * back to a rename if the file system has no hard links.
 */
export function publishPartFile(part: string, path: string): void {
  try {
    linkSync(part, path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST' || existsSync(path)) throw alreadyExists(path)
    return renameSync(part, path)
  }
  unlinkSync(part)
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

function alreadyExists(path: string): DeployError {
  return usageError(`${path} already exists and was not overwritten`, 'choose another file, or move this one away')
}
