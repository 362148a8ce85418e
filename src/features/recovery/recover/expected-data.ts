import { DeployError } from '#base/errors.ts'
import { compareVersions } from '#etcd/releases/versions.ts'
import { readDatabasesOn, type DatabaseLocation } from '#observe/data/host-file.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import type { Data } from '../restore/data.ts'
import { largestDatabase } from '../restore/database-sizes.ts'
import type { Situation } from '../restore/situation.ts'
import { readSourceData, type SourceCandidate } from './sources.ts'

/**
 * Describes the data that `recover` will restore, as far as that is known before the survivors (the members that still
 * have their data) are stopped and compared.
 */
export async function expectedData(
  session: Session,
  observed: ObservedState,
  sources: readonly SourceCandidate[],
  from: string | undefined,
): Promise<SnapshotFacts | Data> {
  const usable = sources.filter(({ name, isOfOtherCluster }) =>
    from === undefined ? isOfOtherCluster !== true : name === from,
  )
  const survivors = usable.filter(({ kind, data }) => kind === 'survivor' && data === undefined).map(({ name }) => name)
  const [first] = usable
  if (survivors.length === 0 && first !== undefined) return readSourceData(session, first)
  await replayIfNewest(session, usable)
  const hosts = survivors.flatMap((name) => reached(observed, name) ?? [])
  const versions = hosts.flatMap(
    (hostState) => hostState.etcd?.status?.version ?? pushedVersion(session.cluster, hostState) ?? [],
  )
  return {
    ...(await largestDatabase(session, await readDatabasesOn(session, survivors))),
    // During an upgrade, the data has the format of the oldest member.
    clusterVersion: versions.toSorted(compareVersions)[0] ?? null,
    // A member that refuses reads without reporting an error is taken to demand a login.
    authEnabled: hosts.some(({ etcd }) => etcd?.refusesReads === true && (etcd.status?.errors ?? []).length === 0),
  }
}

/** Returns undefined if the data is that of the newest survivor, which is not chosen yet. */
export async function expectedDataLocation(
  { session, survivors }: Situation,
  data: SnapshotFacts | Data,
  from: string | undefined,
): Promise<DatabaseLocation | undefined> {
  if ('onHost' in data) return data.onHost
  if ('sha256' in data) return data
  return from !== undefined && survivors.includes(from) ? (await readDatabasesOn(session, [from]))[0] : undefined
}

/**
 * Replays the journal early, so that its warnings are printed before the user is asked. A failed replay is reported
 * only later, if this source is chosen.
 */
async function replayIfNewest(session: Session, sources: readonly SourceCandidate[]): Promise<void> {
  const replay = sources.find(({ point }) => point?.replay !== undefined)
  if (replay === undefined) return
  if (sources.some(({ kind, revision = 0 }) => kind === 'survivor' && revision >= (replay.revision ?? 0))) return
  await readSourceData(session, replay).catch((error: unknown) => {
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
    delete replay.data
  })
}
