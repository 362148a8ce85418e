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
import { ignoreFolder } from './git/ignore.ts'
import { prepareSecretFile } from './secret-files.ts'
import { Secret } from './secret.ts'

// On the machine where it runs, etcd-deploy changes the files that outlast a run only with these functions. When one
// returns, its change survives a power cut.

/** Without `publicMode`, a file is a secret: only its owner can read it, and Git ignores it. */
export type FileToWrite =
  | { path: string; content: string | Uint8Array | Secret | Secret<Uint8Array>; publicMode?: never }
  | { path: string; content: string | Uint8Array; publicMode: number }

/**
 * Writes all files under temporary names and only then renames them, so that a failed write cannot leave a certificate
 * without its key. `privateFolder` is a directory around the files that holds only files of etcd-deploy, such as
 * `pki/`. Git then ignores that whole directory instead of each secret.
 */
export function writeFiles(files: readonly FileToWrite[], privateFolder?: string): void {
  const suffix = `.new-${randomBytes(6).toString('hex')}`
  const temporary = ({ path }: FileToWrite): string => join(dirname(path), `.${basename(path)}${suffix}`)
  const folders = new Set(files.map(({ path }) => dirname(path)))
  try {
    for (const folder of folders) makeDirectory(folder, 0o700)
    for (const { path, publicMode } of files) if (publicMode === undefined) prepareSecretFile(path, privateFolder)
    for (const file of files) writeNew({ ...file, path: temporary(file) }, privateFolder)
    for (const file of files) renameSync(temporary(file), file.path)
    for (const folder of folders) syncPath(folder)
    // The private folder may have got a new `.gitignore`.
    if (privateFolder !== undefined && !folders.has(privateFolder)) syncPath(privateFolder)
  } catch (cause) {
    for (const file of files) if (existsSync(temporary(file))) rmSync(temporary(file), { force: true })
    if (cause instanceof DeployError) throw cause
    throw new DeployError({
      message: `cannot write ${files.map(({ path }) => path).join(', ')}`,
      answered: cause instanceof Error ? cause.message : String(cause),
      cause,
    })
  }
}

/** Throws if the file exists. */
export function createFile(file: FileToWrite): void {
  writeNew(file)
  syncPath(dirname(file.path))
}

/**
 * Creates a directory that holds only files of etcd-deploy, and makes any Git repository around it ignore the
 * directory.
 */
export function makePrivateFolder(folder: string): void {
  makeDirectory(folder, 0o700)
  if (ignoreFolder(folder)) syncPath(folder)
}

/** Appends to a file and syncs it. The path may be /dev/null: `syncPath` ignores that it cannot be synced. */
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

/** Flushes the content of a file, or the names in a directory, to the disk. Does nothing if the path does not exist. */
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

function writeNew({ path, content, publicMode }: FileToWrite, privateFolder?: string): void {
  const mode = publicMode ?? prepareSecretFile(path, privateFolder)
  writeFileSync(path, content instanceof Secret ? content.reveal() : content, { flag: 'wx', mode, flush: true })
}
