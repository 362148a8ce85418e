import { randomBytes } from 'node:crypto'
import { lstatSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { DeployError } from '#base/errors.ts'

/**
 * Refuses a directory that cannot be written, so that a command fails before it changes hosts and not afterwards. It
 * writes a test file, because permissions show neither a full disk nor a read-only mount. For a missing directory, the
 * nearest existing parent counts. `contents` describes for the message what the command would write.
 */
export function refuseUnwritablePki(folder: string, contents: string): void {
  const existing = nearestExisting(folder)
  // pki/ removes files with this prefix if a killed run has left them.
  const path = join(existing, `.new-${randomBytes(6).toString('hex')}`)
  try {
    try {
      writeFileSync(path, '\n', { mode: 0o600, flag: 'wx' })
    } finally {
      if (exists(path)) rmSync(path)
    }
  } catch (cause) {
    throw new DeployError({
      message: `this command must write ${contents} to ${folder}, but cannot`,
      tried: `create a file in ${existing}`,
      answered: cause instanceof Error ? cause.message : String(cause),
      next: `make ${existing} a writable directory with free space, then run the same command again`,
      cause,
    })
  }
}

function nearestExisting(path: string): string {
  return exists(path) || dirname(path) === path ? path : nearestExisting(dirname(path))
}

function exists(path: string): boolean {
  try {
    lstatSync(path)
    return true
  } catch {
    return false
  }
}
