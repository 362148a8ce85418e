import { closeSync, existsSync, fchmodSync, fstatSync, openSync, readlinkSync, statSync, writeFileSync } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'

import { refusedError } from './errors.ts'
import { ignoreFile, ignoreFolder, isIgnoredFolder } from './git/ignore.ts'
import { encryptedFiles, inRealFolder, findRepository, trackedFiles, untrackCommand } from './git/repository.ts'
import type { Secret } from './secret.ts'

/**
 * Call this before creating any file with a key, a password or etcd's data, also for its temporary name. Makes Git
 * ignore the file, and returns the mode to create it with. `privateFolder` is a directory around the file that holds
 * only files of etcd-deploy, such as `pki/`: Git then ignores that whole directory.
 */
export function prepareSecretFile(path: string, privateFolder?: string): number {
  if (privateFolder !== undefined) ignoreFolder(privateFolder)
  else {
    refuseTracked(path)
    ignoreFile(path)
  }
  return secretMode
}

/** Opens a new file for a secret that is too large for `writeFiles`. Throws if the file exists. */
export async function createSecretFile(path: string, privateFolder?: string): Promise<FileHandle> {
  return open(path, 'wx+', prepareSecretFile(path, privateFolder))
}

export function printSecret(secret: Secret | Secret<Uint8Array>): void {
  prepareSecretOutput()
  process.stdout.write(secret.reveal())
}

/** Whether the path is a pipe, a device or an open file of this process, which no new file may replace. */
export function isStream(path: string): boolean {
  if (/^\/(dev\/std(out|err)|(dev|proc\/self)\/fd\/\d+)$/.test(path)) return true
  const stats = existsSync(path) ? statSync(path) : undefined
  return stats !== undefined && (stats.isFIFO() || stats.isCharacterDevice())
}

export function writeSecretToStream(path: string, secret: Secret | Secret<Uint8Array>): void {
  // Stdout may be a socket, which cannot be opened again.
  if (/^\/dev\/(stdout|fd\/1)$/.test(path)) return printSecret(secret)
  const descriptor = openSync(path, 'a')
  try {
    prepareSecretOutput(descriptor)
    writeFileSync(descriptor, secret.reveal())
  } finally {
    closeSync(descriptor)
  }
}

/** Call it before a secret is printed: with `> FILE`, the shell has created a file that nothing protects. */
export function prepareSecretOutput(descriptor: number = process.stdout.fd): void {
  const path = pathOfDescriptor(descriptor)
  const mode = path === undefined ? secretMode : prepareSecretFile(path)
  try {
    if (fstatSync(descriptor).isFile()) fchmodSync(descriptor, mode)
  } catch {
    // The file belongs to another user, or its file system has no modes.
  }
}

/**
 * Refuses to write a secret to a file that Git tracks, because ignore rules do not apply to tracked files. A command
 * calls this early if it has work to do before it writes the file.
 */
export function refuseTracked(file: string): void {
  const path = inRealFolder(file)
  const repository = findRepository(dirname(path))
  // Do not start Git for a new file in a directory that we have made it ignore.
  if (repository === undefined || (isIgnoredFolder(dirname(path)) && !existsSync(path))) return
  if (!trackedFiles(repository, [path]).includes(path)) return
  if (encryptedFiles(repository, [{ path, isTracked: true }]).length > 0) return
  throw refusedError({
    code: 'secret-in-git',
    message: `Git tracks ${path}, so no secret was written there`,
    next: `choose another file, or take this one out of Git: ${untrackCommand(repository, [path])}`,
  })
}

const secretMode = 0o600

/** Returns the path of an open regular file. This works only on Linux, through /proc. */
function pathOfDescriptor(descriptor: number): string | undefined {
  try {
    const path = readlinkSync(`/proc/self/fd/${descriptor}`)
    return fstatSync(descriptor).isFile() && existsSync(path) ? path : undefined
  } catch {
    return undefined
  }
}
