import { createHash } from 'node:crypto'

import type { State } from '#pki/state.ts'

/** The files of a state: `pki/…` for those in the cluster's directory of `pki/`, and the operation record. */
export type Files = ReadonlyMap<string, Buffer>

/** The SHA-256 of each of these files. */
export type Digests = Readonly<Record<string, string>>

export const recordName = 'operation.json'

/** Far above any real state. A longer encrypted file counts as damaged. */
export const largestState = 64 * 2 ** 20

const known = new WeakMap<Buffer, string>()

export function digestOf(bytes: Buffer): string {
  const digest = known.get(bytes) ?? createHash('sha256').update(bytes).digest('hex')
  known.set(bytes, digest)
  return digest
}

export function digestsOf(files: Files): Digests {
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

/** Returns 0 if the paths include no `pki/`. */
export function newestRevision(paths: Iterable<string>): number {
  return [...paths].reduce((newest, path) => (isIndex(path) ? Math.max(newest, revisionIn(path) ?? 0) : newest), 0)
}

export function indexOf(files: Files): State | undefined {
  const bytes = files.get(indexPath(newestRevision(files.keys())))
  return bytes && (JSON.parse(bytes.toString()) as State)
}

export function withoutOldIndexes(files: Files): Files {
  const newest = indexPath(newestRevision(files.keys()))
  return new Map([...files].filter(([path]) => !isIndex(path) || path === newest))
}
