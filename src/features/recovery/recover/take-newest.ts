import { rmSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { fetchedPath } from '#features/past/api.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { examineDatabases } from '../on-hosts/examine-databases.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { uploadOnce } from '../on-hosts/upload.ts'
import { checkRestore } from '../restore/checks.ts'
import { copyDatabase, copyPath, databaseOf } from '../restore/copy-database.ts'
import { revisionOf, type Data } from '../restore/data.ts'
import { LiveSum } from '../restore/live-sum.ts'
import type { Restoration } from '../restore/recorded.ts'
import type { SnapshotFacts } from '../restore/snapshot-fits.ts'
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
  const onHosts = staysOnHosts(cluster, expected)
  const comparison = await withLocks(session, (locked) => choose(locked, found, search, onHosts))
  const { kind, name, label, data, backup } = comparison.chosen
  const revision = revisionOf(data)
  if ('onHost' in data) {
    const to = kind === 'backup' && backup ? fetchedPath(session, backup) : copyPath(session, search.clusterId, name)
    return { ...comparison, source: { label, revision }, onHost: data.onHost, copy: { of: data.onHost, to } }
  }
  const onHost = staysOnHosts(cluster, data)
    ? await uploadOnce(session, data, (uploaded) => testFile(session, data, uploaded))
    : undefined
  return { ...comparison, source: { label, file: data.file, sha256: data.sha256, revision }, onHost, copy: undefined }
}

async function choose(
  session: Session,
  found: readonly FoundSource[],
  { observed, clusterId, from, command, side }: Search,
  onHosts: boolean,
): Promise<Comparison> {
  const { emit } = session
  const doubts = await settleSurvivors(session, observed, side)
  const names = found
    .filter(
      ({ kind, name, data }) => kind === 'survivor' && data === undefined && (side ?? [from ?? name]).includes(name),
    )
    .map(({ name }) => name)
  const copyOf = (name: NodeName): string => copyPath(session, clusterId, name)
  const readings = await (onHosts ? readOnHosts(session, names) : readCopies(session, names, copyOf))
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
    if (name !== chosen.name && readings[index]?.earlierCopy === undefined) rmSync(copyOf(name))
  for (const { name, point, data: unused } of sources)
    if (name !== chosen.name && point?.replay !== undefined && unused !== undefined) rmSync(unused.file)
  const data = chosen.data ?? (await readable(session, chosen))
  const problems = await checkRestore(session, data)
  if (names.length > 0 && problems.some(({ warning }) => warning !== true))
    emit({
      type: 'warning',
      message: 'the survivors stay stopped, with their data in place',
      next: [`to start them without a recovery: ${suggest`up`}`],
    })
  refuse(session, problems)
  return { chosen: { ...chosen, data }, compared: sources }
}

type SurvivorData = Pick<FoundSource, 'data' | 'revision' | 'keys' | 'sum' | 'doubt'> & { earlierCopy?: FoundSource }

async function readOnHosts(session: Session, names: readonly NodeName[]): Promise<SurvivorData[]> {
  const places = names.map((host) => ({ host, path: databaseOf(session.cluster, host) }))
  return (await examineDatabases(session, places)).map((each) => ('broken' in each ? unreadable(each.broken) : each))
}

async function readCopies(
  session: Session,
  names: readonly NodeName[],
  copyOf: (name: NodeName) => string,
): Promise<SurvivorData[]> {
  const damaged = new Set<NodeName>()
  for (const name of names) if (!(await copyDatabase(session, name, copyOf(name)))) damaged.add(name)
  const read = async (name: NodeName): Promise<SurvivorData> => {
    const file = copyOf(name)
    const copy = await readCopy(file, session.signal)
    if (!damaged.has(name)) return copy
    // The member may have served since that copy, so it does not count as the member's data.
    const earlierCopy: FoundSource = { ...copy, kind: 'file', name: file, label: `an earlier copy of ${name}` }
    return { ...unreadable('it is damaged'), earlierCopy }
  }
  return Promise.all(names.map(read))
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
