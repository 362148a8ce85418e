import { randomBytes } from 'node:crypto'
import { lstatSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'

import { createFile, removePath } from '#base/durable-files.ts'
import { refusedError, type ErrorFacts } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { hasCode } from './publish.ts'

/**
 * Refuses if other users could read, change or have created the key directory `root`, or anything in the directory
 * `cluster` below it.
 */
export function refuseUnsafe(root: string, cluster: string): void {
  // Check the root first: if it belongs to another user, the entries below may not be visible.
  const problem = readAccessProblem(root, root) ?? problemBelow(cluster, root)
  if (problem) throw refusedError(problem)
}

function problemBelow(path: string, root: string): ErrorFacts | undefined {
  const problem = readAccessProblem(path, root)
  if (problem) return problem
  for (const entry of ignoringCodes(() => readdirSync(path), 'ENOENT', 'ENOTDIR') ?? []) {
    // The Finder of macOS leaves this file, open to all, in each directory that it shows. It has no key in it.
    if (entry === '.DS_Store') continue
    const below = problemBelow(join(path, entry), root)
    if (below) return below
  }
  return undefined
}

function readAccessProblem(path: string, root: string): ErrorFacts | undefined {
  // The path may have been deleted since it was listed, like a temporary directory of another run.
  const stats = ignoringCodes(() => lstatSync(path), 'ENOENT')
  if (stats === undefined) return undefined
  if (stats.isSymbolicLink()) {
    const next = `replace the link with the directory itself, or set the directory's real path in the inventory: tls: { pki: { dir: '…' } }`
    return { message: `${path} is a symbolic link: private keys must be in a real directory`, next }
  }
  if (path === root && !stats.isDirectory()) {
    return {
      message: `${path} is not a directory`,
      next: `set a directory in the inventory: tls: { pki: { dir: '…' } }`,
    }
  }
  const uid = process.getuid?.()
  // A system without user IDs has no file modes either.
  if (uid === undefined) return undefined
  if (stats.uid !== uid) {
    const message = `${path} belongs to user ID ${stats.uid}, but etcd-deploy runs as ${uid}`
    return { message, next: adviceFor(root, `sudo chown -R ${uid}`) }
  }
  if ((stats.mode & 0o077) === 0) return undefined
  const mode = (stats.mode & 0o777).toString(8).padStart(4, '0')
  return {
    code: 'pki-exposed',
    message: `${path} is open to other users (mode ${mode})`,
    next: adviceFor(root, 'chmod -R go-rwx'),
  }
}

/** Advises to run `command` on the directory, unless its file system would ignore that. */
function adviceFor(root: string, command: string): string[] {
  if (keepsPermissions(root)) return [`${command} ${quoteIfNeeded(root)}`]
  return [
    'this file system cannot keep a file private, like a Windows drive in WSL, FAT or some network shares',
    `move the inventory and ${root} to another disk; in WSL, use its own disk, such as ~/etcd, not /mnt/c`,
    `then, in the new place: ${command} ${quoteIfNeeded(basename(root))}`,
  ]
}

/**
 * Whether this file system keeps a file private. It tries with an empty file, as the mount options matter too, and
 * returns true if it cannot try.
 */
function keepsPermissions(folder: string): boolean {
  const probe = join(folder, `.probe-${randomBytes(6).toString('hex')}`)
  try {
    createFile({ path: probe, content: '', publicMode: 0o600 })
    const { mode, uid } = lstatSync(probe)
    removePath(probe)
    return (mode & 0o077) === 0 && uid === process.geteuid?.()
  } catch {
    return true
  }
}

/** Returns undefined if `read` fails with one of these error codes. */
function ignoringCodes<T>(read: () => T, ...codes: string[]): T | undefined {
  try {
    return read()
  } catch (error) {
    if (codes.some((code) => hasCode(error, code))) return undefined
    throw error
  }
}
