import { createHash } from 'node:crypto'
import { closeSync, existsSync, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'

import { usageError, DeployError, exitCode } from '../../base/errors.ts'
import { BrokenDatabase } from './bbolt-bytes.ts'
import { packedFormat, packedStartBytes } from './packed-format.ts'
import { compactedRevision, snapshotContents, type OnRevision, type SnapshotContents } from './snapshot-contents.ts'
import { snapshotSummer } from './snapshot-sum.ts'

export interface SnapshotStatus extends SnapshotContents {
  /** Absolute path. */
  file: string
  /** Size of the file, with the checksum at its end. */
  sizeBytes: number
  /** SHA-256 of the whole file. */
  sha256: string
  /** The checksum at its end is correct. False for a copy of a member's own file, which has none. */
  isProven: boolean
}

/** What a restore needs to know. If the checksum is correct, the contents are optional: etcd's own tool may read what this code cannot. */
export type SnapshotToRestore = Pick<SnapshotStatus, 'file' | 'sizeBytes' | 'sha256' | 'isProven'> &
  Partial<SnapshotContents>

export function snapshotToRestore(file: string, options: { skipHashCheck?: boolean }): SnapshotToRestore {
  return opening(file, (path, descriptor) => {
    const proof = proofOf(path, descriptor, options)
    try {
      return { ...proof, ...contentsOf(descriptor, proof) }
    } catch (error) {
      if (proof.isProven && error instanceof BrokenDatabase) return proof
      throw error
    }
  })
}

/** Reads a snapshot on the controller: verifies its checksum, then reads its contents. `skipHashCheck`: accept a file without checksum. */
export function snapshotStatus(
  file: string,
  options: { skipHashCheck?: boolean; onRevision?: OnRevision } = {},
): SnapshotStatus {
  return opening(file, (path, descriptor) => {
    const proof = proofOf(path, descriptor, options)
    return { ...proof, ...contentsOf(descriptor, proof, options.onRevision) }
  })
}

/** The revision that a member with this data reports. */
export function servedRevision({
  file,
  revision,
  totalSizeBytes,
}: Pick<SnapshotStatus, 'file' | 'revision' | 'totalSizeBytes'>): number {
  return opening(file, (_, descriptor) =>
    Math.max(
      1,
      revision,
      compactedRevision((position, length) => exactly(descriptor, position, length), totalSizeBytes),
    ),
  )
}

function proofOf(path: string, descriptor: number, { skipHashCheck = false }: { skipHashCheck?: boolean }) {
  const { size: sizeBytes } = fstatSync(descriptor)
  const isProven = !skipHashCheck || sizeBytes % pageBytes === sumBytes
  const { sha256 } = isProven ? proven(path, descriptor, sizeBytes) : { sha256: sumOf(descriptor, sizeBytes) }
  return { file: path, sizeBytes, sha256, isProven }
}

function contentsOf(
  descriptor: number,
  { sizeBytes, isProven }: Pick<SnapshotStatus, 'sizeBytes' | 'isProven'>,
  onRevision?: OnRevision,
): SnapshotContents {
  const read = (position: number, length: number): Uint8Array => exactly(descriptor, position, length)
  return snapshotContents(read, isProven ? sizeBytes - sumBytes : sizeBytes, onRevision)
}

function opening<T>(file: string, work: (path: string, descriptor: number) => T): T {
  const path = resolve(file)
  const descriptor = opened(path)
  try {
    return work(path, descriptor)
  } catch (error) {
    if (error instanceof BrokenDatabase) throw noSnapshot(path, error.message, foreign)
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    throw unreadable(path, error)
  } finally {
    closeSync(descriptor)
  }
}

const sumBytes = 32
const chunkBytes = 1024 * 1024
const pageBytes = 512

const another = 'use another snapshot (etcd-deploy snapshot save), or copy this one again from its original location'
const foreign =
  'check that this is the right file: snapshots are written by etcd-deploy snapshot save or etcdctl snapshot save'

function opened(path: string): number {
  try {
    // Check this first, as opening a named pipe would wait for a writer.
    if (statSync(path).isFile()) return openSync(path, 'r')
  } catch (error) {
    throw unreadable(path, error, exitCode.usage)
  }
  throw usageError(`${path} is not a file`, databaseIn(path) ?? 'name the snapshot itself')
}

/** The data directory of a member contains a database that can be restored like a snapshot. */
function databaseIn(directory: string): string | undefined {
  const database = ['member/snap/db', 'snap/db', 'db']
    .map((path) => join(directory, path))
    .find((path) => existsSync(path))
  return database && `name the database of the member: ${database} --skip-hash-check`
}

function proven(path: string, descriptor: number, sizeBytes: number): { sha256: string } {
  const sum = snapshotSummer()
  for (const chunk of chunksOf(descriptor, sizeBytes)) sum.add(chunk)
  const checked = sum.end()
  if (!('broken' in checked)) return checked
  throw noSnapshot(path, ...(why(path, descriptor, sizeBytes) ?? [checked.broken, another]))
}

function sumOf(descriptor: number, sizeBytes: number): string {
  const sum = createHash('sha256')
  for (const chunk of chunksOf(descriptor, sizeBytes)) sum.update(chunk)
  return sum.digest('hex')
}

function* chunksOf(descriptor: number, sizeBytes: number): Generator<Uint8Array> {
  for (let at = 0; at < sizeBytes; at += chunkBytes) yield exactly(descriptor, at, Math.min(chunkBytes, sizeBytes - at))
}

/** Recognises files that are not snapshots by their first bytes. Returns undefined if the file may be a damaged snapshot. */
function why(path: string, descriptor: number, sizeBytes: number): [message: string, next: string] | undefined {
  if (sizeBytes === 0) return ['it is empty', another]
  const start = exactly(descriptor, 0, Math.min(sizeBytes, packedStartBytes))
  const packed = packedFormat(start, path)
  if (packed !== undefined) return [`it is ${packed.is}`, packed.next]
  const magic = Buffer.from(start.subarray(16, 20)).toString('hex')
  if (magic !== 'edda0ced' && magic !== 'ed0cdaed') return ['it does not begin like a snapshot of etcd', foreign]
  if (sizeBytes % pageBytes !== 0) return undefined
  return [
    'it has no SHA-256 at its end: it is either incomplete or a copy of a member’s own file (member/snap/db), which cannot be verified',
    `${another}; --skip-hash-check accepts such a copy, at your own risk`,
  ]
}

function exactly(descriptor: number, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length)
  for (let have = 0; have < length;) {
    const more = readSync(descriptor, bytes, have, length - have, position + have)
    if (more === 0) throw new BrokenDatabase('the file became shorter while it was read')
    have += more
  }
  return bytes
}

function noSnapshot(path: string, why: string, next: string): DeployError {
  return new DeployError({ message: `${path} is not a valid snapshot: ${why}`, tried: `read ${path}`, next })
}

function unreadable(path: string, error: unknown, code: DeployError['exitCode'] = exitCode.failed): DeployError {
  const { code: reason, message } = error as NodeJS.ErrnoException
  const isMissing = reason === 'ENOENT' || reason === 'ENOTDIR'
  return new DeployError({
    message: isMissing ? `there is no file ${path}` : `${path} cannot be read`,
    ...(isMissing ? {} : { answered: message }),
    next: isMissing ? 'check the path' : 'check that this user may read the file, and that the disk works',
    exitCode: code,
    cause: error,
  })
}
