import { lstatSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

import { refusedError, type ErrorFacts } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { hasCode } from './publish.ts'

/** Refuses if other users could read, change or have created the key directory `root` or anything below `cluster`. */
export function refuseUnsafe(root: string, cluster: string): void {
  // Check the root first: if it belongs to another user, the entries below may not be visible.
  const problem = problemOf(root, root) ?? problemBelow(cluster, root)
  if (problem) throw refusedError(problem)
}

function problemBelow(path: string, root: string): ErrorFacts | undefined {
  const problem = problemOf(path, root)
  if (problem) return problem
  for (const entry of unlessGone(() => readdirSync(path), 'ENOENT', 'ENOTDIR') ?? []) {
    // The Finder of macOS leaves this file, open to all, in each directory that it shows. It has no key in it.
    if (entry === '.DS_Store') continue
    const below = problemBelow(join(path, entry), root)
    if (below) return below
  }
  return undefined
}

function problemOf(path: string, root: string): ErrorFacts | undefined {
  // It was deleted after it was listed: a temporary directory of another run.
  const stats = unlessGone(() => lstatSync(path), 'ENOENT')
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
    return { message, next: `sudo chown -R ${uid} ${quoteIfNeeded(root)}` }
  }
  if ((stats.mode & 0o077) === 0) return undefined
  const mode = (stats.mode & 0o777).toString(8).padStart(4, '0')
  return {
    code: 'pki-exposed',
    message: `${path} is open to other users (mode ${mode})`,
    next: `chmod -R go-rwx ${quoteIfNeeded(root)}`,
  }
}

function unlessGone<T>(read: () => T, ...codes: string[]): T | undefined {
  try {
    return read()
  } catch (error) {
    if (codes.some((code) => hasCode(error, code))) return undefined
    throw error
  }
}
