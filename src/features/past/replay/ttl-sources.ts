import { rmSync, statSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { inParallel } from '#base/in-parallel.ts'
import { readLeaseTtls } from '#etcd/snapshot/continued-file.ts'
import type { TtlSource, TtlSources, Ttls } from '#features/journal/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { openKv } from '#session/kv/open.ts'
import { savedOnController } from '#session/operation/snapshot-before.ts'
import type { Session } from '#session/session.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import type { Point } from '../point.ts'
import { isLargeFile } from '../read-snapshot.ts'

/**
 * Replaying the journal (the saved log of writes) onto a backup needs the TTL of each lease that is newer than the
 * backup. Returns the other sources that may know one: the running cluster, snapshots on the controller, later backups,
 * and the members' data. `scratch` is a path for a temporary file.
 */
export function ttlSources(
  session: Session,
  { archive, backup }: Point,
  revision: number,
  scratch: string,
): TtlSources {
  const inFile = (file: string): Promise<Ttls> => readLeaseTtls(file, session.signal)
  let observed: ObservedState | undefined
  let clusterHasAnswered = false
  const running = tolerantSource(session, 'the running cluster', async (ids) => {
    observed = await observeHosts(session)
    const [name] = reachedHosts(observed).find(([, hostState]) => isHealthy(hostState)) ?? []
    if (name === undefined) return new Map()
    const ttls = await askMember(session, name, ids)
    clusterHasAnswered = true
    return ttls
  })
  // A fallback for when no healthy member has answered. It uses the state that `running` has read.
  const members: TtlSource = {
    get revision() {
      return (observed && highestRevision(observed)) || undefined
    },
    ...tolerantSource(session, 'the data of the members', async () =>
      clusterHasAnswered || observed === undefined ? new Map() : readMembers(session, observed, scratch),
    ),
  }
  const laterBackups = archive.backups
    .filter((each) => each.clusterId === backup.clusterId && each.suspect === null && each.revision > backup.revision)
    .toSorted((a, b) => a.revision - b.revision)
  // Only the two backups around the target revision are read: if any backup knows a lease that is alive at that
  // revision, one of these does.
  const before = laterBackups.findLast((each) => each.revision < revision)
  const after = laterBackups.find((each) => each.revision >= revision)
  const backups = [after, before].flatMap((each) => {
    if (each === undefined) return []
    return {
      revision: each.revision,
      ...tolerantSource(session, each.name, () => archive.withFile(each, ({ file }) => inFile(file))),
    }
  })
  const snapshots = savedSince(session, Date.parse(backup.time)).map((file) =>
    tolerantSource(session, file, () => inFile(file)),
  )
  // The journal is searched for TTLs only up to `until`, as the backup there is the better source.
  return { running, stored: [...snapshots, ...backups, members], until: after?.revision }
}

/** Wraps `read` so that a failure is only a warning, because a missing TTL must not prevent a restore. */
function tolerantSource({ emit, signal }: Session, name: string, read: TtlSource['read']): Pick<TtlSource, 'read'> {
  return {
    read: (ids) =>
      read(ids).catch((error: unknown) => {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        emit({ type: 'warning', message: `the TTLs of leases could not be read from ${name}: ${error.message}` })
        return new Map()
      }),
  }
}

async function askMember(session: Session, name: string, ids: readonly bigint[]): Promise<Ttls> {
  const kv = await openKv(session, name)
  try {
    return new Map(await inParallel(ids, async (id) => [id, (await kv.leaseTtl(id)) ?? 0] as const))
  } finally {
    kv.close()
  }
}

/**
 * Reads TTLs from the members' data, for a cluster without a leader, as only a leader reports them. A member that
 * answers can still save a snapshot. Otherwise the database file is copied: a member that is stopped, or has waited for
 * the quorum since its start, does not write to it.
 */
async function readMembers(session: Session, observed: ObservedState, scratch: string): Promise<Ttls> {
  const ttls = new Map<bigint, number>()
  // Drop the warnings of saving a snapshot, which only matter for a file that the user keeps.
  const quiet: Session = { ...session, emit: (event) => (event.type === 'warning' ? undefined : session.emit(event)) }
  // The highest revision is 0 if no member answers.
  const copies =
    highestRevision(observed) > 0
      ? [() => takeSnapshot(quiet, scratch)]
      : survivorsOf(session.cluster, observed).map(
          (name) => () => copyDatabase(session, name, scratch, { mayBeInUse: true }),
        )
  try {
    for (const copy of copies) {
      rmSync(scratch, { force: true })
      await copy()
      for (const [id, ttlS] of await readLeaseTtls(scratch, session.signal)) ttls.set(id, ttlS)
      // Copy only one large database: the other members hardly know more, and the cluster is down meanwhile.
      if (isLargeFile(scratch)) break
    }
    return ttls
  } finally {
    rmSync(scratch, { force: true })
  }
}

/** The snapshots that commands have saved on the controller as a precaution before a change, since `timeMs`. */
function savedSince(session: Session, timeMs: number): string[] {
  return savedOnController(session)
    .map(({ path }) => path)
    .filter((file) => statSync(file).mtimeMs >= timeMs)
    .toSorted()
}
