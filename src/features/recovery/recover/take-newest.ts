import { rmSync, existsSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { refuse } from '#engine/refuse.ts'
import { LiveSum } from '#etcd/snapshot/live-sum.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { fetchedPath } from '#features/past/api.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { databaseOf, findFile } from '#observe/data/host-file.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { ObservedState } from '#observe/state.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { examineDatabases, warnOfUncompared } from '../on-hosts/examine-databases.ts'
import { staysOnHosts, canSendData } from '../on-hosts/stays-on-hosts.ts'
import { removingUploadsOnError, uploadToFirstHost } from '../on-hosts/upload.ts'
import { canBuildData, preparedDatabase } from '../prepare/ahead.ts'
import { revisionOf, copyPath, type Data } from '../restore/data.ts'
import { checkRestore } from '../restore/obstacles.ts'
import type { Restoration } from '../restore/recorded.ts'
import { testFile } from '../restore/test-file.ts'
import { removeOverruled, withLogApplied, type CompleteDatabase } from './apply-log.ts'
import { chooseSource, newestSourcesFirst, recoverySourceText } from './choose.ts'
import { readSourceData, type SourceCandidate, type SourceSearch } from './sources.ts'
import { stopSurvivors } from './survivors.ts'

type ChosenData = Required<Pick<Restoration, 'onHost' | 'copy'>> & {
  source: NonNullable<Restoration['source']>
} & Comparison

interface Comparison {
  chosen: SourceCandidate & { data: Data }
  /** All sources, with the revisions of the stopped survivors. */
  compared: SourceCandidate[]
}

/**
 * Chooses the data from which `recover` rebuilds a cluster. Stops the survivors (the members that still have their
 * data), and compares their data with the other sources, such as backups. The chosen data lies on a host (`onHost`), or
 * in a file on the controller. `copy` says where to download data on a host after the recovery. `expected` gives the
 * size of the data before it is read.
 */
export async function takeNewest(
  session: Session,
  candidates: readonly SourceCandidate[],
  search: SourceSearch,
  expected: SnapshotFacts,
): Promise<ChosenData> {
  const { cluster } = session
  const comparison = await withLocks(session, (locked) => choose(locked, candidates, search, expected))
  const { kind, name, label, data, backup } = comparison.chosen
  const revision = revisionOf(data)
  if ('onHost' in data) {
    const to = kind === 'backup' && backup ? fetchedPath(session, backup) : copyPath(session, search.clusterId, name)
    return { ...comparison, source: { label, revision }, onHost: data.onHost, copy: { of: data.onHost, to } }
  }
  // A large file is uploaded to one host only, and tested there. The other members copy it from the first.
  const onHost = staysOnHosts(cluster, data) ? await uploadToFirstHost(session, data) : undefined
  if (onHost !== undefined) await removingUploadsOnError(session, testFile(session, data, onHost))
  return { ...comparison, source: { label, file: data.file, sha256: data.sha256, revision }, onHost, copy: undefined }
}

/**
 * Whether the survivors' databases can be checked and restored on their hosts, without a download. That needs etcd's
 * tools there, and a way to send the data to the other members.
 */
function survivorsKeepTheirData(cluster: Cluster, observed: ObservedState): boolean {
  const haveTools = survivorsOf(cluster, observed).every((host) => canBuildData(cluster, host, observed))
  return haveTools && (cluster.nodes.length === 1 || canSendData(cluster))
}

async function choose(
  session: Session,
  candidates: readonly SourceCandidate[],
  { observed, clusterId, from, command, side }: SourceSearch,
  expected: SnapshotFacts,
): Promise<Comparison> {
  const { cluster, emit } = session
  // `doubts` has the reason for each survivor whose database cannot be trusted.
  const doubts = await stopSurvivors(session, observed, side)
  // Read the databases of all survivors, unless `--from` has chosen one, or one `side` of a cluster that has split.
  const { databases, others } = await applyLogs(session, candidates, side ?? (from === undefined ? undefined : [from]))
  const survivorNames = databases.map(({ host }) => host)
  const copyPathOf = (name: NodeName): string => copyPath(session, clusterId, name)
  const isLarge = staysOnHosts(cluster, expected)
  const hostReadings =
    isLarge || survivorsKeepTheirData(cluster, observed)
      ? await readOnHosts(session, databases, copyPathOf, { isLarge })
      : undefined
  const readings = hostReadings ?? (await readCopies(session, databases, copyPathOf))
  const examined = candidates.map((source) => {
    const index = survivorNames.indexOf(source.name)
    const { log, doubt } = databases[index] ?? {}
    const facts = { keys: null, sum: undefined, log, doubt: doubts.get(source.name) ?? doubt, ...readings[index] }
    return index === -1 ? source : { ...source, ...facts }
  })
  const sources = [...examined, ...readings.flatMap(({ earlierCopy }) => earlierCopy ?? [])]
  // Undefined unless the user has chosen a side.
  const [newestOfSide] = newestSourcesFirst(sources.filter(({ name }) => side?.includes(name)))
  const chosen = chooseSource(sources, newestOfSide?.name ?? from, command)
  for (const source of sources)
    emit({ type: 'note', message: `${source === chosen ? 'source' : 'not used'}: ${recoverySourceText(source)}` })
  await removeOverruled(session, [...databases, ...others], chosen.name)
  // Delete the local files that were not chosen: fresh copies of databases, and snapshots made from the journal.
  for (const [index, name] of (hostReadings ? [] : survivorNames).entries())
    if (name !== chosen.name && readings[index]?.earlierCopy === undefined) rmSync(copyPathOf(name))
  for (const { name, point, data: unused } of sources)
    if (name !== chosen.name && point?.replay !== undefined && unused !== undefined) rmSync(unused.file)
  const data = chosen.data ?? (await readSourceData(session, chosen))
  refuse(session, await checkRestore(session, data))
  return { chosen: { ...chosen, data }, compared: sources }
}

/**
 * Returns the complete databases of the `named` survivors, or of all of this cluster. The logs of the `others` are
 * applied too, as the new cluster gets their users, but they may fail.
 */
async function applyLogs(
  session: Session,
  candidates: readonly SourceCandidate[],
  named: readonly string[] | undefined,
): Promise<Record<'databases' | 'others', CompleteDatabase[]>> {
  const survivors = candidates.filter(({ kind }) => kind === 'survivor')
  const wanted = survivors.filter(({ name, isOfOtherCluster }) => named?.includes(name) ?? isOfOtherCluster !== true)
  const apply = ({ name, renamed }: SourceCandidate): Promise<CompleteDatabase> =>
    withLogApplied(session, { host: name, path: renamed ?? databaseOf(session.cluster, name) })
  const [databases, others] = await Promise.all([
    Promise.all(wanted.map(apply)),
    Promise.all(survivors.filter((each) => !wanted.includes(each)).map((each) => unlessFailing(session, apply(each)))),
  ])
  return { databases, others: others.filter((each) => each !== undefined) }
}

type SurvivorData = Pick<SourceCandidate, 'data' | 'revision' | 'keys' | 'sum' | 'doubt'> & {
  earlierCopy?: SourceCandidate
}

type CopyPathOf = (name: string) => string

/**
 * Examines the databases on their hosts. Returns undefined if the hosts could not compare them and they are small, so
 * that the caller downloads and compares them instead.
 */
async function readOnHosts(
  session: Session,
  databases: readonly CompleteDatabase[],
  copyPathOf: CopyPathOf,
  { isLarge }: { isLarge: boolean },
): Promise<SurvivorData[] | undefined> {
  const all = await examineDatabases(session, databases)
  if (!isLarge && all.some((each) => 'whyUncompared' in each)) return undefined
  warnOfUncompared(session, all)
  const readings = all.map(async (examined, index) =>
    'broken' in examined
      ? withEarlierCopy(session, databases[index]?.host ?? '', examined.broken, copyPathOf)
      : examined,
  )
  return Promise.all(readings)
}

async function readCopies(
  session: Session,
  databases: readonly CompleteDatabase[],
  copyPathOf: CopyPathOf,
): Promise<SurvivorData[]> {
  const damaged = new Set<NodeName>()
  for (const { host, path } of databases)
    if (!(await copyDatabase(session, host, copyPathOf(host), { path }))) damaged.add(host)
  const read = (name: NodeName): Promise<SurvivorData> =>
    damaged.has(name)
      ? withEarlierCopy(session, name, 'it is damaged', copyPathOf)
      : readCopy(copyPathOf(name), session.signal)
  return Promise.all(databases.map(({ host }) => read(host)))
}

/**
 * Describes a survivor whose database cannot be read. An interrupted run may have left a downloaded copy of it, or data
 * that it has prepared on the host. That becomes a separate source, because the member may have accepted writes since.
 */
async function withEarlierCopy(
  session: Session,
  host: NodeName,
  cause: string,
  copyPathOf: CopyPathOf,
): Promise<SurvivorData> {
  const preparedFile = existsSync(copyPathOf(host))
    ? undefined
    : await findFile(session, preparedDatabase(session.cluster, host))
  const file = copyPathOf(preparedFile === undefined ? host : `${host}-prepared`)
  if (preparedFile !== undefined) await copyDatabase(session, host, file, preparedFile)
  if (!existsSync(file)) return unreadable(cause)
  const label =
    preparedFile === undefined
      ? `an earlier copy of ${host}`
      : `the data that an interrupted restore has prepared on ${host}, from any source and with a raised revision`
  const copy = await readCopy(file, session.signal)
  return {
    ...unreadable(cause),
    earlierCopy: { ...copy, kind: 'file', name: file, label, isOfOtherCluster: preparedFile !== undefined },
  }
}

async function readCopy(file: string, signal: AbortSignal): Promise<SurvivorData> {
  const live = new LiveSum()
  try {
    const data = await snapshotStatus(file, { signal, onRevision: live.add })
    return { data, revision: servedRevision(data), keys: data.totalKeys, sum: live.sum }
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return unreadable(error.message)
  }
}

function unreadable(cause: string): SurvivorData {
  return { revision: undefined, doubt: `its database cannot be read (${cause})` }
}
