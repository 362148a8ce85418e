import { createHash } from 'node:crypto'

import { migratePkiState, type StoredPkiState } from '#migrations/pki-state.ts'
import type { State } from '#pki/state.ts'

/**
 * The files in a shared state, the encrypted archive on the hosts through which administrators exchange `pki/`. The
 * paths are `pki/…` for the files in the cluster's directory of `pki/`, and `recordName`.
 *
 * Each change of `pki/` adds a numbered directory, a revision, such as `pki/7/`. Its `cluster.json` is the index, which
 * lists all CAs and certificates as of that revision.
 */
export type StateFiles = ReadonlyMap<string, Buffer>

/** The SHA-256 of each of these files. */
export type Digests = Readonly<Record<string, string>>

/** The record of an unfinished operation, such as an upgrade. A state has this file only while there is one. */
export const recordName = 'operation.json'

/** The size limit of an encrypted state, far above any real one. A larger file counts as damaged. */
export const largestState = 64 * 2 ** 20

const digestCache = new WeakMap<Buffer, string>()

export function digestOf(bytes: Buffer): string {
  return digestCache.getOrInsertComputed(bytes, () => createHash('sha256').update(bytes).digest('hex'))
}

export function digestsOf(files: StateFiles): Digests {
  return Object.fromEntries([...files].map(([path, bytes]) => [path, digestOf(bytes)]))
}

/** Returns the revision of `pki/` that published a file, or undefined if the file can change, like the token key. */
export function revisionIn(path: string): number | undefined {
  const digits = /^pki\/(\d+)\//.exec(path)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Whether the path is the `cluster.json` of a revision. Only the newest one is ever read, so a state has no other. */
export function isIndex(path: string): boolean {
  return /^pki\/\d+\/cluster\.json$/.test(path)
}

export function indexPath(revision: number): string {
  return `pki/${revision}/cluster.json`
}

/** The highest revision of `pki/` among these paths, or 0 if they include no `pki/`. */
export function newestRevision(paths: Iterable<string>): number {
  return [...paths].reduce((newest, path) => (isIndex(path) ? Math.max(newest, revisionIn(path) ?? 0) : newest), 0)
}

/** Parses the newest index. Returns undefined if the files include no `pki/`. */
export function indexOf(files: StateFiles): State | undefined {
  const bytes = files.get(indexPath(newestRevision(files.keys())))
  return bytes && migratePkiState(JSON.parse(bytes.toString()) as StoredPkiState, 'pki/ in the shared state')
}

export function withoutOldIndexes(files: StateFiles): StateFiles {
  const newest = indexPath(newestRevision(files.keys()))
  return new Map([...files].filter(([path]) => !isIndex(path) || path === newest))
}
