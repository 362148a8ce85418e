import { closeSync, existsSync, openSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'

import { usageError, DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { BrokenDatabase } from './bbolt-bytes.ts'
import { bytesOf } from './file-bytes.ts'
import { packedFormat, packedStartBytes } from './packed-format.ts'
import { pageBytes } from './snapshot-sum.ts'

export interface OpenFile {
  /** Absolute. */
  path: string
  descriptor: number
}

/** Opens a snapshot file for `work`. If it is unreadable or no valid database, throws an error with advice. */
export async function withSnapshotFile<T>(file: string, work: (open: OpenFile) => Promise<T>): Promise<T> {
  const path = resolve(file)
  const descriptor = openRegularFile(path)
  try {
    return await work({ path, descriptor })
  } catch (error) {
    throw explainError(path, error)
  } finally {
    closeSync(descriptor)
  }
}

/** Like `withSnapshotFile`, but synchronous, for work that reads only a few pages. */
export function withSnapshotFileSync<T>(file: string, work: (open: OpenFile) => T): T {
  const path = resolve(file)
  const descriptor = openRegularFile(path)
  try {
    return work({ path, descriptor })
  } catch (error) {
    throw explainError(path, error)
  } finally {
    closeSync(descriptor)
  }
}

/** The error for a file without a correct checksum at its end. It gives `reason` unless the first bytes tell more. */
export function badChecksumError({ path, descriptor }: OpenFile, sizeBytes: number, reason: string): DeployError {
  return noSnapshot(path, ...(explainByFirstBytes(path, descriptor, sizeBytes) ?? [reason, otherSnapshotAdvice()]))
}

function explainError(path: string, error: unknown): unknown {
  if (error instanceof BrokenDatabase) return noSnapshot(path, error.message, wrongFileAdvice)
  return (error as NodeJS.ErrnoException | undefined)?.syscall === undefined ? error : unreadable(path, error)
}

function otherSnapshotAdvice(): string {
  return `use another snapshot (${suggest`snapshot save FILE`}), or copy this one again from its original location`
}
const wrongFileAdvice =
  'check that this is the right file: snapshots are written by etcd-deploy snapshot save or etcdctl snapshot save'

function openRegularFile(path: string): number {
  try {
    // Check this first, as opening a named pipe would wait for a writer.
    if (statSync(path).isFile()) return openSync(path, 'r')
  } catch (error) {
    throw unreadable(path, error, exitCode.usage)
  }
  throw usageError(`${path} is not a file`, databaseAdvice(path) ?? 'name the snapshot itself')
}

/** The data directory of a member contains a database that can be restored like a snapshot. */
function databaseAdvice(directory: string): string | undefined {
  const database = ['member/snap/db', 'snap/db', 'db']
    .map((path) => join(directory, path))
    .find((path) => existsSync(path))
  return database && `name the database of the member: ${database} --skip-hash-check`
}

/** Explains by its first bytes why a file is not a snapshot. Returns undefined if it may be a damaged snapshot. */
function explainByFirstBytes(
  path: string,
  descriptor: number,
  sizeBytes: number,
): [message: string, next: string] | undefined {
  if (sizeBytes === 0) return ['it is empty', otherSnapshotAdvice()]
  const start = bytesOf(descriptor)(0, Math.min(sizeBytes, packedStartBytes))
  const packed = packedFormat(start, path)
  if (packed !== undefined) return [`it is ${packed.is}`, packed.next]
  // bbolt's magic number follows the header of the first page, in either byte order.
  const magic = Buffer.from(start.subarray(16, 20)).toString('hex')
  if (magic !== 'edda0ced' && magic !== 'ed0cdaed')
    return ['it does not begin like a snapshot of etcd', wrongFileAdvice]
  // A file of only whole pages is a database without the checksum that a snapshot has after them.
  if (sizeBytes % pageBytes !== 0) return undefined
  return [
    'it has no SHA-256 at its end: it is either incomplete or a copy of a member’s own file (member/snap/db), which cannot be verified',
    `${otherSnapshotAdvice()}; --skip-hash-check accepts such a copy, at your own risk`,
  ]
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
