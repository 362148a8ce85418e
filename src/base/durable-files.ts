import { randomBytes } from 'node:crypto'
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'

import { DeployError } from './errors.ts'
import { Secret } from './secret.ts'

// The controller changes the files that outlast a run only with these functions. When one returns, its change survives
// a power cut.

type Content = string | Uint8Array | Secret | Secret<Uint8Array>

export interface FileToWrite {
  path: string
  content: Content
  mode: number
}

/** Writes all files under temporary names first, so that a certificate and its key match even if a write fails. */
export function writeFiles(files: readonly FileToWrite[]): void {
  const suffix = `.new-${randomBytes(6).toString('hex')}`
  const temporary = ({ path }: FileToWrite): string => join(dirname(path), `.${basename(path)}${suffix}`)
  const folders = new Set(files.map(({ path }) => dirname(path)))
  try {
    for (const folder of folders) makeDirectory(folder, 0o700)
    for (const file of files) writeNew(temporary(file), file)
    for (const file of files) renameSync(temporary(file), file.path)
    for (const folder of folders) syncPath(folder)
  } catch (cause) {
    for (const file of files) if (existsSync(temporary(file))) rmSync(temporary(file), { force: true })
    throw new DeployError({
      message: `cannot write ${files.map(({ path }) => path).join(', ')}`,
      answered: cause instanceof Error ? cause.message : String(cause),
      cause,
    })
  }
}

/** Throws if the file exists. */
export function createFile(file: FileToWrite): void {
  writeNew(file.path, file)
  syncPath(dirname(file.path))
}

/** Keeps the keys and data in this directory out of any Git repository around it. */
export function hideFromGit(folder: string): void {
  const path = join(folder, '.gitignore')
  if (!statSync(path, { throwIfNoEntry: false })?.size) writeFiles([{ path, content: '*\n', mode: 0o600 }])
}

/** The path may be /dev/null, which cannot be synced. */
export function appendToFile(path: string, bytes: Uint8Array, mode: number): void {
  appendFileSync(path, bytes, { mode })
  for (const each of [path, dirname(path)]) syncPath(each)
}

/** Syncs the content first, so that the new name never belongs to an incomplete file. */
export function renamePath(from: string, to: string): void {
  syncPath(from)
  renameSync(from, to)
  for (const folder of new Set([dirname(to), dirname(from)])) syncPath(folder)
}

/** Removes a file or a directory, if it exists. */
export function removePath(path: string): void {
  if (!existsSync(path)) return
  rmSync(path, { recursive: true, force: true })
  syncPath(dirname(path))
}

/**
 * Creates a directory and its missing parents. Node's own `recursive` never returns if the parent exists and still
 * answers "no such file", as /proc and the directories of an automounter do.
 */
export function makeDirectory(path: string, mode: number): void {
  const parent = dirname(path)
  if (parent !== path && !existsSync(parent)) makeDirectory(parent, mode)
  try {
    mkdirSync(path, mode)
  } catch (error) {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return
    throw error
  }
  syncPath(parent)
}

/** Saves the content of a file, or the names in a directory, if it exists. */
export function syncPath(path: string): void {
  try {
    const descriptor = openSync(path, 'r')
    try {
      fsyncSync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    // Some network file systems cannot sync a directory, and a user may write to a directory without the right to read
    // it.
    if (!['ENOENT', 'EINVAL', 'ENOTSUP', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}

function writeNew(path: string, { content, mode }: FileToWrite): void {
  writeFileSync(path, content instanceof Secret ? content.reveal() : content, { flag: 'wx', mode, flush: true })
}
