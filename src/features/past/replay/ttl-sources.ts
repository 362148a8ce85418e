import { rmSync, statSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { inParallel } from '#base/in-parallel.ts'
import { leaseTtlsOf } from '#etcd/snapshot/continued-file.ts'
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
 * The places besides the journal that may know a lease which is newer than the backup. `scratch` is a path for a
 * temporary file.
 */
export function ttlSources(
  session: Session,
  { archive, backup }: Point,
  revision: number,
  scratch: string,
): TtlSources {
  const inFile = (file: string): Promise<Ttls> => leaseTtlsOf(file, session.signal)
  let observed: ObservedState | undefined
  let hasAnswered = false
  const running = sourceOf(session, 'the running cluster', async (ids) => {
    observed = await observeHosts(session)
    const [name] = reachedHosts(observed).find(([, on]) => isHealthy(on)) ?? []
    if (name === undefined) return new Map()
    const ttls = await askMember(session, name, ids)
    hasAnswered = true
    return ttls
  })
  const members: TtlSource = {
    get revision() {
      return (observed && highestRevision(observed)) || undefined
    },
    ...sourceOf(session, 'the data of the members', async () =>
      hasAnswered || observed === undefined ? new Map() : readMembers(session, observed, scratch),
    ),
  }
  const later = archive.backups
    .filter((each) => each.clusterId === backup.clusterId && each.suspect === null && each.revision > backup.revision)
    .toSorted((a, b) => a.revision - b.revision)
  // If any backup has a lease that lives at the revision of the replay, one of the two around that revision has it.
  const [before, after] = [
    later.findLast((each) => each.revision < revision),
    later.find((each) => each.revision >= revision),
  ]
  const backups = [after, before].flatMap((each) => {
    if (each === undefined) return []
    return {
      revision: each.revision,
      ...sourceOf(session, each.name, () => archive.withFile(each, ({ file }) => inFile(file))),
    }
  })
  const saved = savedSince(session, Date.parse(backup.time)).map((file) => sourceOf(session, file, () => inFile(file)))
  return { running, stored: [...saved, ...backups, members], until: after?.revision }
}

/** A source that fails must not prevent a restore. */
function sourceOf({ emit, signal }: Session, name: string, read: TtlSource['read']): Pick<TtlSource, 'read'> {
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
 * Only a leader reports a TTL. Without one, a member that answers still gives a snapshot. A member that is stopped, or
 * has waited for the quorum since its start, has only its database, and does not write to it.
 */
async function readMembers(session: Session, observed: ObservedState, scratch: string): Promise<Ttls> {
  const ttls = new Map<bigint, number>()
  // The warnings of a snapshot are about a file that the user keeps.
  const quiet: Session = { ...session, emit: (event) => (event.type === 'warning' ? undefined : session.emit(event)) }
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
      for (const [id, ttlS] of await leaseTtlsOf(scratch, session.signal)) ttls.set(id, ttlS)
      // The other members hardly know more, and the cluster is down meanwhile.
      if (isLargeFile(scratch)) break
    }
    return ttls
  } finally {
    rmSync(scratch, { force: true })
  }
}

/** The snapshots that `--replace` and other commands have saved before a change. */
function savedSince(session: Session, timeMs: number): string[] {
  return savedOnController(session)
    .map(({ path }) => path)
    .filter((file) => statSync(file).mtimeMs >= timeMs)
    .toSorted()
}
