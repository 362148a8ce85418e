import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { locksInFile } from '#etcd/snapshot/continued-file.ts'
import { lockOf, onlyShortLeases, storedRevision, storedTtls, type Lock } from '#etcd/snapshot/locks.ts'
import { leasedKeysOnHost } from '#features/backups/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { readPages, type HostFile, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { Session } from '#session/session.ts'
import { downloadFile } from '#transfer/download.ts'

/** The locks in the data that will be restored. A lock is any key whose lease has a short TTL. */
export interface StoredLocks {
  /** The TTL in seconds of each short lease, by its ID. */
  ttls: ReadonlyMap<bigint, number>
  /** Sorted by key, because the operation record refers to them by position. */
  locks: readonly Lock[]
  /** Like `ttls`, but with the long leases too. */
  allTtls?: ReadonlyMap<bigint, number>
}

export const noLocks: StoredLocks = { ttls: new Map(), locks: [] }

export type ReadLocks = (location: DatabaseLocation) => Promise<StoredLocks>

/** Returns a reader that caches its result for each database, because reading one takes as long as a test restore. */
export function lockReader(session: Session): ReadLocks {
  const cache = new Map<string, Promise<StoredLocks>>()
  return (location) => {
    const name = 'host' in location ? `${location.host}:${location.inode ?? location.path}` : location.file
    const reading =
      cache.get(name) ?? readLocks(session, location).catch((error: unknown) => refuseUnread(session, error))
    cache.set(name, reading)
    return reading
  }
}

async function readLocks(session: Session, location: DatabaseLocation): Promise<StoredLocks> {
  const allTtls = await readPages(session, location, storedTtls)
  const ttls = onlyShortLeases(allTtls)
  if (ttls.size === 0) return { ttls, allTtls, locks: [] }
  const locks = await ('host' in location
    ? locksOnHost(session, location, [...ttls.keys()])
    : locksInFile(location.file, session.signal))
  return { ttls, allTtls, locks: locks.toSorted((a, b) => (a.key < b.key ? -1 : 1)) }
}

/** A host needs about this long to list the keys of one lease, as it starts a process for each. */
const listingMsPerLease = 20
/** A fast link carries this many bytes in that time. */
const downloadBytesPerLease = 256 * 1024

/** With many leases, it is faster to download the database and read it here than to let the host list their keys. */
async function locksOnHost(session: Session, file: HostFile, leases: readonly bigint[]): Promise<Lock[]> {
  const isCopyFaster = leases.length * downloadBytesPerLease > file.sizeBytes
  // Give the download about as long as the host would need. If it is slower, or the controller lacks the space for the
  // copy, the host lists the keys after all.
  const limitMs = 5000 + listingMsPerLease * leases.length
  const locksFromCopy = isCopyFaster ? await unlessFailing(session, locksInCopy(session, file, limitMs)) : undefined
  if (locksFromCopy !== undefined) return locksFromCopy
  const revision = await readPages(session, file, storedRevision)
  const workDir = `${clusterOn(session.cluster, file.host).paths.data}/member.restoring`
  return (await leasedKeysOnHost(session, { ...file, revision, work: workDir }, leases)).map(lockOf)
}

async function locksInCopy(session: Session, { host, path, sizeBytes }: HostFile, limitMs: number): Promise<Lock[]> {
  // The name is fixed, so that this run removes a copy that a killed run has left.
  const copy = join(session.state.snapshotFolder(), `.${session.cluster.name}-locks.tmp`)
  rmSync(copy, { force: true })
  const deadline = new AbortController()
  const timer = setTimeout(
    () => deadline.abort(new DeployError({ host, message: 'the download is too slow' })),
    limitMs,
  )
  const transfer = { emit: session.emit, signal: AbortSignal.any([session.signal, deadline.signal]) }
  try {
    // A member's database lacks the checksum at the end of a snapshot, so the download appends one (`addsChecksum`).
    const remote = {
      path,
      sizeBytes,
      what: `fetch the data from ${host}, to list its locks`,
      addsChecksum: true as const,
    }
    await downloadFile(transfer, hostOf(session.connections, host), remote, copy)
    return await locksInFile(copy, session.signal)
  } finally {
    clearTimeout(timer)
    rmSync(copy, { force: true })
  }
}

function refuseUnread({ signal }: Session, error: unknown): never {
  if (signal.aborted || !(error instanceof DeployError || error instanceof BrokenDatabase)) throw error
  throw locksNotRead(error)
}

export function locksNotRead(
  cause: Pick<DeployError, 'message'> & Partial<Pick<DeployError, 'host' | 'answered'>>,
): DeployError {
  const { host, message, answered } = cause
  return refusedError({
    code: 'locks-not-read',
    host,
    message: `the locks in the data cannot be read, so they cannot be left out: ${message}`,
    answered,
    next: [
      ...(host === undefined
        ? []
        : [`for a backup, let the controller read it: ${suggest`backup fetch NAME`}, then restore that file`]),
      'to restore all locks: stop all clients, add --allow-old-locks, and start the clients 5 minutes after the restore',
    ],
  })
}
