import { rmSync, existsSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { refuse } from '#engine/refuse.ts'
import { LiveSum } from '#etcd/snapshot/live-sum.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { fetchedPath } from '#features/past/api.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { databaseOf, findFile } from '#observe/data/host-file.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import type { ObservedState } from '#observe/state.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { examineDatabases, warnOfUncompared } from '../on-hosts/examine-databases.ts'
import { staysOnHosts, canSendData } from '../on-hosts/stays-on-hosts.ts'
import { withUploaded } from '../on-hosts/upload.ts'
import { canBuildData, preparedDatabase } from '../prepare/ahead.ts'
import { revisionOf, copyPath, type Data } from '../restore/data.ts'
import { checkRestore } from '../restore/obstacles.ts'
import type { Restoration } from '../restore/recorded.ts'
import { warnOfStopped } from '../restore/stop-members.ts'
import { testFile } from '../restore/test-file.ts'
import { chooseSource, newestFirst, sourceText } from './choose.ts'
import { readable, type FoundSource, type Search } from './sources.ts'
import { settleSurvivors } from './survivors.ts'

type Taken = Required<Pick<Restoration, 'onHost' | 'copy'>> & {
  source: NonNullable<Restoration['source']>
} & Comparison

interface Comparison {
  chosen: FoundSource & { data: Data }
  /** All sources, with the revisions of the stopped survivors. */
  compared: FoundSource[]
}

/** Stops the surviving members, compares their data with the other sources, and puts the chosen data in place. */
export async function takeNewest(
  session: Session,
  found: readonly FoundSource[],
  search: Search,
  expected: SnapshotFacts,
): Promise<Taken> {
  const { cluster } = session
  const comparison = await withLocks(session, (locked) => choose(locked, found, search, expected))
  const { kind, name, label, data, backup } = comparison.chosen
  const revision = revisionOf(data)
  if ('onHost' in data) {
    const to = kind === 'backup' && backup ? fetchedPath(session, backup) : copyPath(session, search.clusterId, name)
    return { ...comparison, source: { label, revision }, onHost: data.onHost, copy: { of: data.onHost, to } }
  }
  const onHost = staysOnHosts(cluster, data)
    ? await withUploaded(session, data, (uploaded) => testFile(session, data, uploaded).then(() => uploaded))
    : undefined
  return { ...comparison, source: { label, file: data.file, sha256: data.sha256, revision }, onHost, copy: undefined }
}

/** Whether even a small database is checked and restored on its host, which needs etcd's tools there. */
function survivorsKeepTheirData(cluster: Cluster, observed: ObservedState): boolean {
  const haveTools = survivorsOf(cluster, observed).every((host) => canBuildData(cluster, host, observed))
  return haveTools && (cluster.nodes.length === 1 || canSendData(cluster))
}

async function choose(
  session: Session,
  found: readonly FoundSource[],
  { observed, clusterId, from, command, side }: Search,
  expected: SnapshotFacts,
): Promise<Comparison> {
  const { cluster, emit } = session
  const doubts = await settleSurvivors(session, observed, side)
  const names = found
    .filter(
      ({ kind, name, data }) => kind === 'survivor' && data === undefined && (side ?? [from ?? name]).includes(name),
    )
    .map(({ name }) => name)
  const copyPathOf = (name: NodeName): string => copyPath(session, clusterId, name)
  const isLarge = staysOnHosts(cluster, expected)
  const onHosts =
    isLarge || survivorsKeepTheirData(cluster, observed)
      ? await readOnHosts(session, names, copyPathOf, { isLarge })
      : undefined
  const readings = onHosts ?? (await readCopies(session, names, copyPathOf))
  const examined = found.map((source) => {
    const reading = readings[names.indexOf(source.name)]
    return reading === undefined ? source : { ...source, doubt: doubts.get(source.name), ...reading }
  })
  const sources = [...examined, ...readings.flatMap(({ earlierCopy }) => earlierCopy ?? [])]
  const [newest] = newestFirst(sources.filter(({ name }) => side?.includes(name)))
  const chosen = chooseSource(sources, newest?.name ?? from, command)
  for (const source of sources)
    emit({ type: 'note', message: `${source === chosen ? 'source' : 'not used'}: ${sourceText(source)}` })
  for (const [index, name] of (onHosts ? [] : names).entries())
    if (name !== chosen.name && readings[index]?.earlierCopy === undefined) rmSync(copyPathOf(name))
  for (const { name, point, data: unused } of sources)
    if (name !== chosen.name && point?.replay !== undefined && unused !== undefined) rmSync(unused.file)
  const data = chosen.data ?? (await readable(session, chosen))
  const problems = await checkRestore(session, data)
  if (names.length > 0 && problems.some(({ warning }) => warning !== true)) warnOfStopped(session)
  refuse(session, problems)
  return { chosen: { ...chosen, data }, compared: sources }
}

type SurvivorData = Pick<FoundSource, 'data' | 'revision' | 'keys' | 'sum' | 'doubt'> & { earlierCopy?: FoundSource }

type CopyPathOf = (name: string) => string

/** Returns undefined for small databases that their hosts could not compare. The controller can, with copies. */
async function readOnHosts(
  session: Session,
  names: readonly NodeName[],
  copyPathOf: CopyPathOf,
  { isLarge }: { isLarge: boolean },
): Promise<SurvivorData[] | undefined> {
  const places = names.map((host) => ({ host, path: databaseOf(session.cluster, host) }))
  const all = await examineDatabases(session, places)
  if (!isLarge && all.some((each) => 'whyUncompared' in each)) return undefined
  warnOfUncompared(session, all)
  const readings = all.map(async (examined, index) =>
    'broken' in examined ? withEarlierCopy(session, names[index] ?? '', examined.broken, copyPathOf) : examined,
  )
  return Promise.all(readings)
}

async function readCopies(
  session: Session,
  names: readonly NodeName[],
  copyPathOf: CopyPathOf,
): Promise<SurvivorData[]> {
  const damaged = new Set<NodeName>()
  for (const name of names) if (!(await copyDatabase(session, name, copyPathOf(name)))) damaged.add(name)
  const read = (name: NodeName): Promise<SurvivorData> =>
    damaged.has(name)
      ? withEarlierCopy(session, name, 'it is damaged', copyPathOf)
      : readCopy(copyPathOf(name), session.signal)
  return Promise.all(names.map(read))
}

/** Offers what an interrupted run has left. The member may have served since, so that does not count as its data. */
async function withEarlierCopy(
  session: Session,
  host: NodeName,
  cause: string,
  copyPathOf: CopyPathOf,
): Promise<SurvivorData> {
  const built = existsSync(copyPathOf(host))
    ? undefined
    : await findFile(session, preparedDatabase(session.cluster, host))
  const name = copyPathOf(built === undefined ? host : `${host}-prepared`)
  if (built !== undefined) await copyDatabase(session, host, name, built)
  if (!existsSync(name)) return unreadable(cause)
  const label =
    built === undefined
      ? `an earlier copy of ${host}`
      : `the data that an interrupted restore has prepared on ${host}, from any source and with a raised revision`
  const copy = await readCopy(name, session.signal)
  return {
    ...unreadable(cause),
    earlierCopy: { ...copy, kind: 'file', name, label, isOfOtherCluster: built !== undefined },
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
