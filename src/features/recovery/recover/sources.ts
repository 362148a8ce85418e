import { existsSync } from 'node:fs'
import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Suggestion } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import {
  allAfter,
  archiveOnHosts,
  backupRemarks,
  chooseData,
  copiesIn,
  localData,
  newestGood,
  readListing,
  readSnapshot,
  refuseUnknown,
  reportReplay,
  timeOfPoint,
  unpackedSnapshot,
  warnOfLoneJournals,
  type BackupJson,
  type Point,
} from '#features/past/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { withAllSides } from '#observe/sides.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { isRead } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { examineDatabases, warnOfUncompared } from '../on-hosts/examine-databases.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { backupData, revisionOf, copyPath, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import { copyWithChecksum, testFile } from '../restore/test-file.ts'
import type { Source } from './choose.ts'
import { revisionInFile } from './survivors.ts'

export interface Search {
  observed: ObservedState
  clusterId: string
  from: string | undefined
  /** See `chosenSide`. */
  side: readonly NodeName[] | undefined
  skipHashCheck: boolean
  journal: boolean
  /** The value of `--cluster-id`. */
  ofCopies: string | undefined
  /** The command line without `--from`. */
  command: Suggestion
  /** Unfinished restores through one member that cannot be completed. */
  attempts: readonly Pick<Restoration, 'clusterId' | 'survivors' | 'onHost'>[]
}

export type FoundSource = Source & { backup?: BackupJson; remarks?: Problem[]; data?: Data; point?: Point }

/**
 * Lists the surviving members, the newest backups of this and the previous cluster, and the source that the user has
 * named. No host is changed.
 */
export async function findSources(session: Session, search: Search): Promise<FoundSource[]> {
  const { clusterId, from, skipHashCheck } = search
  const survivors = await survivorsWithData(session, search)
  const renamed = await renamedData(session, search, survivors)
  // A host must not replace the user's file with a backup of the same name.
  const ofBackups = (await backups(session, search, survivors.length + renamed.length)).filter(
    ({ name }) => name !== from || !existsSync(from),
  )
  const found = [...survivors, ...renamed, ...ofBackups]
  if (from === undefined || found.some(({ name }) => name === from)) return found
  const copies = copiesIn(resolve(from))
  if (copies !== undefined) {
    const choice = { moment: undefined, clusterId: search.ofCopies, presentId: clusterId, journal: search.journal }
    const point = await chooseData(session, { ...choice, copies })
    return [...found, sourceAt(point, from)]
  }
  if (existsSync(from))
    return [...found, await localFile(session, from, copyPath(session, clusterId, 'unpacked'), skipHashCheck)]
  throw usageError(`--from ${from}: no survivor, backup or file has this name`, [
    ...found.map(({ name }) => `--from ${name}`),
    '--from FILE, for a snapshot on the controller',
  ])
}

/** Tests a file or a backup. The source keeps the result, so that this happens only once for a backup. */
export async function readable(session: Session, source: FoundSource): Promise<Data> {
  const { name, backup, remarks = [], point } = source
  if (point !== undefined && source.data === undefined) {
    refuse(session, remarks)
    const local = await localData(session, point)
    if (local !== undefined) source.data = local
  }
  const { data } = source
  if (data !== undefined) {
    // A large file is tested after its only upload.
    if (!('onHost' in data) && !staysOnHosts(session.cluster, data)) await testFile(session, data)
    return data
  }
  if (backup === undefined) throw new Error(`${name} is no backup`)
  refuse(session, remarks)
  source.data = await backupData(session, backup)
  if (!('onHost' in source.data) && !isRead(source.data)) await testFile(session, source.data)
  return source.data
}

/** Returns the time at which the cluster had this data, or undefined if that is unknown. */
export function timeOfData({ kind, backup, point, data }: FoundSource): string | undefined {
  if (point !== undefined) return timeOfPoint(point)
  return kind === 'file' && data !== undefined && 'sha256' in data ? savedTime(data) : backup?.time
}

async function survivorsWithData(session: Session, { observed, clusterId, attempts }: Search): Promise<FoundSource[]> {
  const mayBeLearner = (name: NodeName): boolean =>
    attempts.some((attempt) => attempt.clusterId !== clusterId && attempt.onHost?.host !== name)
  const found = survivorsOf(session.cluster, observed).map(async (name): Promise<FoundSource[]> => {
    if (mayBeLearner(name) && (await isEmptyLearner(session, name))) return []
    const revision = reached(withAllSides(observed), name)?.etcd?.status?.revision
    return [{ kind: 'survivor', name, label: name, revision: revision === undefined ? undefined : Number(revision) }]
  })
  return (await Promise.all(found)).flat()
}

/** A learner has an empty database until all data has arrived. One that cannot be read may have the newest writes. */
async function isEmptyLearner(session: Session, name: NodeName): Promise<boolean> {
  if (((await revisionInFile(session, name)) ?? Infinity) > 1) return false
  session.emit({ type: 'note', message: `${name} has not received the data of the cluster` })
  return true
}

/** The data of the other survivors, which an attempt has renamed before it lost its first member. */
async function renamedData(session: Session, search: Search, live: readonly FoundSource[]): Promise<FoundSource[]> {
  const { cluster } = session
  const places = cluster.nodes.flatMap(({ name: host }) => {
    const [on, attempt] = [
      reached(search.observed, host),
      search.attempts.find((each) => each.survivors.includes(host)),
    ]
    const [folder] = on === undefined ? [] : archivedDataOf(clusterOn(cluster, host), on)
    if (folder === undefined || attempt === undefined || live.some(({ name }) => name === host)) return []
    return [{ host, path: `${folder}/snap/db`, isOfOtherCluster: attempt.clusterId !== search.clusterId }]
  })
  const examined = await examineDatabases(session, places)
  warnOfUncompared(session, examined)
  return places.flatMap(({ host, isOfOtherCluster }, index): FoundSource[] => {
    const result = examined[index]
    const label = `renamed data of ${host}${isOfOtherCluster ? ', of an earlier cluster' : ''}`
    return result === undefined || 'broken' in result
      ? []
      : [{ ...result, kind: 'survivor', name: host, label, isOfOtherCluster }]
  })
}

async function backups(
  session: Session,
  { clusterId, from, journal }: Search,
  survivors: number,
): Promise<FoundSource[]> {
  if (session.cluster.backup === undefined) return []
  const { backups: all, unread } = await readListing(session)
  const own = newestGood(all, clusterId)
  if (own === undefined && survivors === 0 && from === undefined) refuseUnknown(unread, 'a backup of this cluster')
  // Right after a restore, the backups of the previous cluster may be the only ones.
  const previous = newestGood(all.filter((backup) => backup.clusterId !== clusterId))
  const archive = archiveOnHosts(session, all)
  if (survivors === 0) await warnOfLoneJournals(session, archive, clusterId)
  const base = own ?? previous
  const isWanted = journal && base !== undefined && (from === undefined || from === nameWithJournal(base))
  const replay = isWanted ? await allAfter(session, archive, base) : undefined
  const continued: FoundSource[] = []
  if (base !== undefined && replay !== undefined) {
    const source = sourceAt({ archive, backup: base, replay }, nameWithJournal(base))
    const isOfOtherCluster = base !== own
    if (!isOfOtherCluster || from !== undefined) reportReplay(session, base, replay, true)
    const label = `${source.label}${isOfOtherCluster ? ', of an earlier cluster' : ''}`
    continued.push({ ...source, label, isOfOtherCluster, remarks: backupRemarks(base, all) })
  }
  const alone = all
    .filter((backup) => backup === own || backup === previous || backup.name === from)
    .map((backup): FoundSource => {
      const { name, revision, keys } = backup
      const isOfOtherCluster = backup.clusterId !== clusterId
      const label = `backup ${name}${isOfOtherCluster ? ' of an earlier cluster' : ''}`
      const remarks = backupRemarks(backup, all)
      return { kind: 'backup', name, label, revision, keys, isOfOtherCluster, backup, remarks }
    })
  return [...continued, ...alone]
}

function nameWithJournal({ name }: BackupJson): string {
  return `${name}+journal`
}

function sourceAt(point: Point, name: string): FoundSource {
  const { backup, replay } = point
  const label = `backup ${backup.name}${replay === undefined ? '' : ' with the journal'}`
  const keys = replay === undefined ? backup.keys : null
  return { kind: 'file', name, label, revision: replay?.revision ?? backup.revision, keys, point }
}

/** Keeps a copy of a file that is packed or has no checksum, which a resumed run needs. */
async function localFile(session: Session, name: string, copy: string, skipHashCheck: boolean): Promise<FoundSource> {
  const { path, remove } = await unpackedSnapshot(name)
  try {
    const given = await readSnapshot(session, path, { skipHashCheck })
    const data = path === name && given.isProven ? given : await copyWithChecksum(given, copy)
    return { kind: 'file', name, label: resolve(name), data, revision: revisionOf(data), keys: data.totalKeys ?? null }
  } finally {
    await remove()
  }
}
