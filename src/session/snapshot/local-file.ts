import {
  closeSync,
  existsSync,
  fsyncSync,
  linkSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

import { usageError, DeployError } from '../../base/errors.ts'

/** A file that gets its name only when it is complete, and never overwrites another file. */
export interface SnapshotFile {
  path: string
  /** Writes synchronously, so that a fast host cannot fill the memory. */
  write(chunk: Uint8Array): void
  /** Syncs the file to disk and gives it its name. */
  keep(): void
  discard(): void
}

export function refuseExisting(file: string): void {
  const path = resolve(file)
  if (existsSync(path)) throw alreadyExists(path)
  if (!existsSync(dirname(path)))
    throw usageError(`the directory ${dirname(path)} does not exist`, 'create it, or choose another file')
}

export function createSnapshotFile(file: string): SnapshotFile {
  const path = resolve(file)
  refuseExisting(path)
  const prefix = `.${basename(path)}.etcd-deploy.`
  removeAbandoned(dirname(path), prefix)
  const temporary = join(dirname(path), `${prefix}${process.pid}`)
  const descriptor = withFileName(path, () => openSync(temporary, 'wx', 0o600))
  let isOpen = true
  const close = (): void => {
    if (isOpen) closeSync(descriptor)
    isOpen = false
  }
  return {
    path,
    write(chunk) {
      withFileName(path, () => {
        for (let at = 0; at < chunk.length;) at += writeSync(descriptor, chunk, at)
      })
    },
    keep() {
      withFileName(path, () => {
        fsyncSync(descriptor)
        close()
        giveName(temporary, path)
        syncFolder(dirname(path))
      })
    },
    discard() {
      close()
      rmSync(temporary, { force: true })
    },
  }
}

/** Removes files of killed runs, whose processes no longer exist. */
function removeAbandoned(folder: string, prefix: string): void {
  for (const name of readdirSync(folder)) {
    const pid = name.startsWith(prefix) ? Number(name.slice(prefix.length)) : Number.NaN
    if (Number.isSafeInteger(pid) && pid > 0 && (pid === process.pid || !isAlive(pid)))
      rmSync(join(folder, name), { force: true })
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Creates a link, which fails if the file exists meanwhile. Falls back to a rename if the file system has no links. */
function giveName(temporary: string, path: string): void {
  try {
    linkSync(temporary, path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST' || existsSync(path)) throw alreadyExists(path)
    return renameSync(temporary, path)
  }
  unlinkSync(temporary)
}

function syncFolder(folder: string): void {
  const descriptor = openSync(folder, 'r')
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

function alreadyExists(path: string): DeployError {
  return usageError(`${path} already exists and was not overwritten`, 'choose another file, or move this one away')
}

/** Adds the file name to errors of the controller's disk. */
function withFileName<T>(path: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (error instanceof DeployError) throw error
    const { code = '', message } = error as NodeJS.ErrnoException
    const next =
      code === 'ENOSPC'
        ? 'free disk space on the controller, or choose a file on another disk'
        : 'check that you may write there'
    throw new DeployError({
      message: `${path} cannot be written`,
      tried: `write ${path}`,
      answered: message,
      next,
      cause: error,
    })
  }
}
