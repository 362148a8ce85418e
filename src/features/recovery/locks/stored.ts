import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { locksInFile } from '#etcd/snapshot/continued-file.ts'
import { lockOf, shortLeases, storedRevision, type Lock } from '#etcd/snapshot/locks.ts'
import { leasedKeysOnHost } from '#features/backups/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { Session } from '#session/session.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { readPages, type Place } from '../users/read.ts'

/** The short leases of some data with their TTLs, and their keys in a fixed order. */
export interface StoredLocks {
  ttls: ReadonlyMap<bigint, number>
  locks: readonly Lock[]
}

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
  const ttls = await readPages(session, place, shortLeases)
  if (ttls.size === 0) return { ttls, locks: [] }
  const locks = await ('host' in place
    ? locksOnHost(session, place, [...ttls.keys()])
    : locksInFile(place.file, session.signal))
  return { ttls, locks: locks.toSorted((a, b) => (a.key < b.key ? -1 : 1)) }
}

async function locksOnHost(session: Session, file: HostFile, leases: readonly bigint[]): Promise<Lock[]> {
  const revision = await readPages(session, file, storedRevision)
  const work = `${clusterOn(session.cluster, file.host).paths.data}/member.restoring`
  return (await leasedKeysOnHost(session, { ...file, revision, work }, leases)).map(lockOf)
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
