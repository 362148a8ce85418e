import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { locksInFile } from '#etcd/snapshot/continued-file.ts'
import { lockOf, shortOf, storedRevision, storedTtls, type Lock } from '#etcd/snapshot/locks.ts'
import { leasedKeysOnHost } from '#features/backups/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { readPages, type HostFile, type Place } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { Session } from '#session/session.ts'
import { downloadFile } from '#transfer/download.ts'

/** The short leases of some data with their TTLs, and their keys in a fixed order. */
export interface StoredLocks {
  ttls: ReadonlyMap<bigint, number>
  locks: readonly Lock[]
  /** Also of the long leases. */
  allTtls?: ReadonlyMap<bigint, number>
}

export const noLocks: StoredLocks = { ttls: new Map(), locks: [] }

export type ReadLocks = (place: Place) => Promise<StoredLocks>

/** Reads each file only once, because that takes as long as a test of it. */
export function lockReader(session: Session): ReadLocks {
  const known = new Map<string, Promise<StoredLocks>>()
  return (place) => {
    const name = 'host' in place ? `${place.host}:${place.inode ?? place.path}` : place.file
    const reading = known.get(name) ?? readLocks(session, place).catch((error: unknown) => refuseUnread(session, error))
    known.set(name, reading)
    return reading
  }
}

async function readLocks(session: Session, place: Place): Promise<StoredLocks> {
  const allTtls = await readPages(session, place, storedTtls)
  const ttls = shortOf(allTtls)
  if (ttls.size === 0) return { ttls, allTtls, locks: [] }
  const locks = await ('host' in place
    ? locksOnHost(session, place, [...ttls.keys()])
    : locksInFile(place.file, session.signal))
  return { ttls, allTtls, locks: locks.toSorted((a, b) => (a.key < b.key ? -1 : 1)) }
}

/** A host needs a process to list the keys of a lease. In that time, a fast link carries this many bytes. */
const msForLease = 20
const bytesForLease = 256 * 1024

async function locksOnHost(session: Session, file: HostFile, leases: readonly bigint[]): Promise<Lock[]> {
  const isCopyFaster = leases.length * bytesForLease > file.sizeBytes
  // The link may be slow, and the controller may lack the space for a copy.
  const limitMs = 5000 + msForLease * leases.length
  const ofCopy = isCopyFaster ? await unlessFailing(session, locksInCopy(session, file, limitMs)) : undefined
  if (ofCopy !== undefined) return ofCopy
  const revision = await readPages(session, file, storedRevision)
  const work = `${clusterOn(session.cluster, file.host).paths.data}/member.restoring`
  return (await leasedKeysOnHost(session, { ...file, revision, work }, leases)).map(lockOf)
}

async function locksInCopy(session: Session, { host, path, sizeBytes }: HostFile, limitMs: number): Promise<Lock[]> {
  // The next run removes the copy of a killed one.
  const copy = join(session.state.snapshotFolder(), `.${session.cluster.name}-locks.tmp`)
  rmSync(copy, { force: true })
  const late = new AbortController()
  const timer = setTimeout(() => late.abort(new DeployError({ host, message: 'the download is too slow' })), limitMs)
  const transfer = { emit: session.emit, signal: AbortSignal.any([session.signal, late.signal]) }
  try {
    // A member's database has no checksum at its end.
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
