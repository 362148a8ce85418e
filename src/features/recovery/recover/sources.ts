import { existsSync } from 'node:fs'
import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Suggestion } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import {
  replayAfterBackup,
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
  refuseUnusableCopies,
  warnOfLoneJournals,
  type BackupJson,
  type Point,
} from '#features/past/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import { examineDatabases, warnOfUncompared } from '../on-hosts/examine-databases.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { backupData, revisionOf, copyPath, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import { copyWithChecksum, testFile } from '../restore/test-file.ts'
import type { RecoverySource } from './choose.ts'
import { revisionInFile } from './survivors.ts'

/** What `recover` knows when it looks for data. A survivor is a member whose host answers and has its database. */
export interface SourceSearch {
  observed: ObservedState
  clusterId: string
  /** The value of `--from`. */
  from: string | undefined
  /** If the cluster has split in two, the hosts of the side that `--from` has chosen. */
  side: readonly NodeName[] | undefined
  skipHashCheck: boolean
  /** Whether to replay the journal, the saved log of the writes since a backup. */
  journal: boolean
  /** The value of `--cluster-id`. */
  ofCopies: string | undefined
  /** The command line without `--from`. */
  command: Suggestion
  /** Earlier restores that started with one member, and cannot be completed. They may have left data on the hosts. */
  attempts: readonly Pick<Restoration, 'clusterId' | 'survivors' | 'onHost'>[]
}

/**
 * A source with what is needed to get its data: a `backup` on a host, or a `point`, which is a backup with a journal to
 * replay or a copy in a local directory. `data` is set once it has been read. `remarks` are printed if it is used.
 * `renamed` is the path of a survivor's database that is no longer in `member`.
 */
export type SourceCandidate = RecoverySource & {
  backup?: BackupJson
  remarks?: Problem[]
  data?: Data
  point?: Point
  renamed?: string
}

/**
 * Lists the sources of data from which `recover` could rebuild the cluster: the survivors, the newest backups of this
 * and the previous cluster, and what the user has named in `--from`. No host is changed.
 */
export async function findSources(session: Session, search: SourceSearch): Promise<SourceCandidate[]> {
  const { clusterId, from, skipHashCheck } = search
  const survivors = await survivorsWithData(session, search)
  const renamed = await findRenamedData(session, search, survivors)
  const namesWithData = [...survivors, ...renamed].map(({ name }) => name)
  // If `--from` names a local file, drop a backup of that name, so that a host cannot substitute its own data.
  const backupSources = (await findBackupSources(session, search, namesWithData)).filter(
    ({ name }) => name !== from || !existsSync(from),
  )
  const sources = [...survivors, ...renamed, ...backupSources]
  if (from === undefined || sources.some(({ name }) => name === from)) return sources
  const copies = copiesIn(resolve(from))
  if (copies !== undefined) {
    const choice = { moment: undefined, clusterId: search.ofCopies, presentId: clusterId, journal: search.journal }
    const point = await chooseData(session, { ...choice, copies })
    return [...sources, sourceAt(point, from)]
  }
  refuseUnusableCopies(resolve(from))
  if (existsSync(from))
    return [...sources, await localFile(session, from, copyPath(session, clusterId, 'unpacked'), skipHashCheck)]
  throw usageError(`--from ${from}: no survivor, backup or file has this name`, [
    ...sources.map(({ name }) => `--from ${name}`),
    '--from FILE, for a snapshot on the controller',
  ])
}

/**
 * Returns the data of a file or a backup, after a test restore. Caches it in `source.data`, so that a backup is fetched
 * and tested only once.
 */
export async function readSourceData(session: Session, source: SourceCandidate): Promise<Data> {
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
  if (!('onHost' in source.data) && !isDatabaseReadable(source.data)) await testFile(session, source.data)
  return source.data
}

/** Returns the time at which the cluster had this data, or undefined if that is unknown. */
export function timeOfData({ kind, backup, point, data }: SourceCandidate): string | undefined {
  if (point !== undefined) return timeOfPoint(point)
  return kind === 'file' && data !== undefined && 'sha256' in data ? savedTime(data) : backup?.time
}

async function survivorsWithData(
  session: Session,
  { observed, clusterId, attempts }: SourceSearch,
): Promise<SourceCandidate[]> {
  // In a cluster that an unfinished restore has formed, all members but the first have joined as learners.
  const mayBeLearner = (name: NodeName): boolean =>
    attempts.some((attempt) => attempt.clusterId !== clusterId && attempt.onHost?.host !== name)
  const lookups = survivorsOf(session.cluster, observed).map(async (name): Promise<SourceCandidate[]> => {
    if (mayBeLearner(name) && (await isEmptyLearner(session, name))) return []
    const revision = reached(withAllPartitions(observed), name)?.etcd?.status?.revision
    return [{ kind: 'survivor', name, label: name, revision: revision === undefined ? undefined : Number(revision) }]
  })
  return (await Promise.all(lookups)).flat()
}

/**
 * A learner's database is empty (revision 1) until all data has arrived. A database that cannot be read does not count
 * as empty, as it may have the newest writes.
 */
async function isEmptyLearner(session: Session, name: NodeName): Promise<boolean> {
  if (((await revisionInFile(session, name)) ?? Infinity) > 1) return false
  session.emit({ type: 'note', message: `${name} has not received the data of the cluster` })
  return true
}

/**
 * A restore moves the survivors' old data aside by renaming it. If it has then lost its first member, that data is
 * still a source.
 */
async function findRenamedData(
  session: Session,
  search: SourceSearch,
  survivors: readonly SourceCandidate[],
): Promise<SourceCandidate[]> {
  const { cluster } = session
  const locations = cluster.nodes.flatMap(({ name: host }) => {
    const hostState = reached(search.observed, host)
    const attempt = search.attempts.find((each) => each.survivors.includes(host))
    const [folder] = hostState === undefined ? [] : archivedDataOf(clusterOn(cluster, host), hostState)
    if (folder === undefined || attempt === undefined || survivors.some(({ name }) => name === host)) return []
    return [{ host, path: `${folder}/snap/db`, isOfOtherCluster: attempt.clusterId !== search.clusterId }]
  })
  const examined = await examineDatabases(session, locations)
  warnOfUncompared(session, examined)
  return locations.flatMap(({ host, path, isOfOtherCluster }, index): SourceCandidate[] => {
    const result = examined[index]
    const label = `renamed data of ${host}${isOfOtherCluster ? ', of an earlier cluster' : ''}`
    return result === undefined || 'broken' in result
      ? []
      : [{ ...result, kind: 'survivor', name: host, label, isOfOtherCluster, renamed: path }]
  })
}

async function findBackupSources(
  session: Session,
  { observed, clusterId, from, journal }: SourceSearch,
  survivors: readonly NodeName[],
): Promise<SourceCandidate[]> {
  if (session.cluster.backup === undefined) return []
  const { backups: all, unread } = await readListing(session)
  const currentBackup = newestGood(all, clusterId)
  if (currentBackup === undefined && survivors.length === 0 && from === undefined)
    refuseUnknown(unread, 'a backup of this cluster')
  // Right after a restore, the backups of the previous cluster may be the only ones.
  const previousBackup = newestGood(all.filter((backup) => backup.clusterId !== clusterId))
  const archive = archiveOnHosts(session, all)
  if (survivors.length === 0) await warnOfLoneJournals(session, archive, clusterId)
  // The backup onto which the journal is replayed.
  const base = currentBackup ?? previousBackup
  const wantsJournal = journal && base !== undefined && (from === undefined || from === nameWithJournal(base))
  const replay = wantsJournal ? await replayAfterBackup(session, archive, base) : undefined
  const withJournal: SourceCandidate[] = []
  if (base !== undefined && replay !== undefined) {
    const source = sourceAt({ archive, backup: base, replay }, nameWithJournal(base))
    const isOfOtherCluster = base !== currentBackup
    if (!isOfOtherCluster || from !== undefined) reportReplay(session, base, replay, true)
    const label = `${source.label}${isOfOtherCluster ? ', of an earlier cluster' : ''}`
    // Each host has the journal of its own member.
    const isOfLostMember = [base.member, ...reachedHosts(observed).map(([name]) => name)].some(
      (name) => !survivors.includes(name),
    )
    withJournal.push({ ...source, label, isOfOtherCluster, isOfLostMember, remarks: backupRemarks(base, all) })
  }
  const withoutJournal = all
    .filter((backup) => backup === currentBackup || backup === previousBackup || backup.name === from)
    .map((backup): SourceCandidate => {
      const { name, revision, keys } = backup
      const isOfOtherCluster = backup.clusterId !== clusterId
      const label = `backup ${name}${isOfOtherCluster ? ' of an earlier cluster' : ''}`
      const remarks = backupRemarks(backup, all)
      const isOfLostMember = !survivors.includes(backup.member)
      return { kind: 'backup', name, label, revision, keys, isOfOtherCluster, isOfLostMember, backup, remarks }
    })
  return [...withJournal, ...withoutJournal]
}

function nameWithJournal({ name }: BackupJson): string {
  return `${name}+journal`
}

function sourceAt(point: Point, name: string): SourceCandidate {
  const { backup, replay } = point
  const label = `backup ${backup.name}${replay === undefined ? '' : ' with the journal'}`
  const keys = replay === undefined ? backup.keys : null
  return { kind: 'file', name, label, revision: replay?.revision ?? backup.revision, keys, point }
}

/** Reads the snapshot file `name`. If it is packed or has no checksum, keeps a usable `copy` for a resumed run. */
async function localFile(
  session: Session,
  name: string,
  copy: string,
  skipHashCheck: boolean,
): Promise<SourceCandidate> {
  const { path, remove } = await unpackedSnapshot(name)
  try {
    const snapshot = await readSnapshot(session, path, { skipHashCheck })
    const data = path === name && snapshot.isProven ? snapshot : await copyWithChecksum(snapshot, copy)
    return { kind: 'file', name, label: resolve(name), data, revision: revisionOf(data), keys: data.totalKeys ?? null }
  } finally {
    await remove()
  }
}
