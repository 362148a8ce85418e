import { existsSync, rmSync } from 'node:fs'
import { resolve } from 'node:path'

import type { Problem } from '../../../engine/problem.ts'
import { refuse } from '../../../engine/refuse.ts'
import { DeployError, usageError } from '../../../base/errors.ts'
import {
  servedRevision,
  snapshotStatus,
  snapshotToRestore,
  type SnapshotToRestore,
} from '../../../etcd/snapshot/snapshot-status.ts'
import type { NodeName } from '../../../inventory/model.ts'
import { reached, type ObservedState } from '../../../observe/state.ts'
import { checkRestore } from '../restore/checks.ts'
import { copyDatabase, copyPath } from '../restore/copy-database.ts'
import { copyWithChecksum, testFile } from '../restore/test-file.ts'
import { isRead } from '../restore/snapshot-fits.ts'
import { LiveSum } from '../restore/live-sum.ts'
import { survivorsOf } from '../restore/members.ts'
import type { DataFile } from '../restore/recorded.ts'
import {
  backupRemarks,
  fetchTested,
  newestGood,
  readBackups,
  unpackedSnapshot,
  type BackupJson,
} from '../../backups/api.ts'
import type { Session } from '../../../session/session.ts'
import { withLocks } from '../../../session/with-locks.ts'
import { chooseSource, sourceText, type Source } from './choose.ts'
import { settleSurvivors } from './survivors.ts'

export interface Search {
  observed: ObservedState
  clusterId: string
  from: string | undefined
  skipHashCheck: boolean
  /** The command line without `--from`. */
  command: string
}

export type Found = Source & { backup?: BackupJson; remarks?: Problem[]; snapshot?: SnapshotToRestore }

/** Lists the survivors, the newest backups of this and the previous cluster, and the source that the user has named. Changes no host. */
export async function findSources(
  session: Session,
  { observed, clusterId, from, skipHashCheck }: Search,
): Promise<Found[]> {
  const { cluster } = session
  const survivors = survivorsOf(cluster, observed).map((name): Found => {
    const revision = reached(observed, name)?.etcd?.status?.revision
    return { kind: 'survivor', name, label: name, revision: revision === undefined ? undefined : Number(revision) }
  })
  const all = cluster.backup === undefined ? [] : await readBackups(session)
  const own = newestGood(all, clusterId)
  // Right after a restore, the backups of the previous cluster may be the only ones.
  const previous = newestGood(all.filter((backup) => backup.clusterId !== clusterId))
  const backups = all
    .filter((backup) => backup === own || backup === previous || backup.name === from)
    .map((backup): Found => {
      const { name, revision, keys } = backup
      const isOfOtherCluster = backup.clusterId !== clusterId
      const label = `backup ${name}${isOfOtherCluster ? ' of an earlier cluster' : ''}`
      return {
        kind: 'backup',
        name,
        label,
        revision,
        keys,
        isOfOtherCluster,
        backup,
        remarks: backupRemarks(backup, all),
      }
    })
  const found = [...survivors, ...backups]
  if (from === undefined || found.some(({ name }) => name === from)) return found
  if (existsSync(from))
    return [...found, await localFile(from, copyPath(session, clusterId, 'unpacked'), skipHashCheck)]
  throw usageError(`--from ${from}: no survivor, backup or file has this name`, [
    ...found.map(({ name }) => `--from ${name}`),
    '--from FILE, for a snapshot on the controller',
  ])
}

/** Stops the survivors, compares their data with the other sources, and brings the chosen data to the controller. */
export async function takeNewest(whole: Session, found: readonly Found[], search: Search): Promise<DataFile> {
  const { emit } = whole
  const { observed, clusterId, from, command } = search
  return withLocks(whole, async (session) => {
    const doubts = await settleSurvivors(session, observed)
    const copied = found
      .filter(({ kind, name }) => kind === 'survivor' && (from ?? name) === name)
      .map(({ name }) => name)
    const copyOf = (name: NodeName): string => copyPath(session, clusterId, name)
    for (const name of copied) await copyDatabase(session, name, copyOf(name))
    const sources = await Promise.all(
      found.map(async (source) =>
        copied.includes(source.name)
          ? { ...source, doubt: doubts.get(source.name), ...(await readCopy(copyOf(source.name))) }
          : source,
      ),
    )
    const chosen = chooseSource(sources, from, command)
    for (const source of sources)
      emit({ type: 'note', message: `${source === chosen ? 'source' : 'not used'}: ${sourceText(source)}` })
    for (const name of copied) if (name !== chosen.name) rmSync(copyOf(name))
    const snapshot = chosen.snapshot ?? (await readable(session, chosen))
    const problems = await checkRestore(session, snapshot)
    if (copied.length > 0 && problems.some(({ warning }) => warning !== true))
      emit({
        type: 'warning',
        message: 'the survivors stay stopped, with their data in place',
        next: ['to start them without a recovery: etcd-deploy up'],
      })
    refuse(session, problems)
    return { label: chosen.label, file: snapshot.file, sha256: snapshot.sha256, revision: revisionOf(snapshot) }
  })
}

/** Tests a file, or fetches and tests a backup. The source keeps the result, so that a backup is fetched only once. */
export async function readable(session: Session, source: Found): Promise<SnapshotToRestore> {
  const { name, backup, remarks = [], snapshot } = source
  if (snapshot !== undefined) {
    await testFile(session, snapshot)
    return snapshot
  }
  if (backup === undefined) throw new Error(`${name} is no backup`)
  refuse(session, remarks)
  source.snapshot = await snapshotToRestore(await fetchTested(session, backup), {})
  if (!isRead(source.snapshot)) await testFile(session, source.snapshot)
  return source.snapshot
}

async function read(file: string): Promise<Pick<Found, 'snapshot' | 'revision' | 'keys' | 'sum'>> {
  const live = new LiveSum()
  const snapshot = await snapshotStatus(file, { onRevision: live.add })
  return { snapshot, revision: servedRevision(snapshot), keys: snapshot.totalKeys, sum: live.sum }
}

async function readCopy(file: string): Promise<Pick<Found, 'snapshot' | 'revision' | 'keys' | 'sum' | 'doubt'>> {
  try {
    return await read(file)
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    return { revision: undefined, doubt: `its database cannot be read (${error.message})` }
  }
}

/** Keeps a copy of a file that is packed or has no checksum, which a resumed run needs. */
async function localFile(name: string, copy: string, skipHashCheck: boolean): Promise<Found> {
  const { path, remove } = await unpackedSnapshot(name)
  try {
    const given = await snapshotToRestore(path, { skipHashCheck })
    const snapshot = path === name && given.isProven ? given : await copyWithChecksum(given, copy)
    const keys = snapshot.totalKeys ?? null
    return { kind: 'file', name, label: resolve(name), snapshot, revision: revisionOf(snapshot), keys }
  } finally {
    await remove()
  }
}

/** Returns 0 for a file that only etcd's own tools can read. */
function revisionOf({ file, revision, totalSizeBytes }: SnapshotToRestore): number {
  return revision === undefined || totalSizeBytes === undefined ? 0 : servedRevision({ file, revision, totalSizeBytes })
}
