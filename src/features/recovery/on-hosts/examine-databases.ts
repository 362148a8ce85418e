import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task, type OnProgress } from '#engine/task.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { hashDatabase } from '#features/backups/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { findFile, type HostFile } from '#observe/data/host-file.ts'
import { readFacts } from '#observe/data/stored-facts.ts'
import type { Session } from '#session/session.ts'
import type { HostData } from '../restore/data.ts'

/** The result of checking the database of a stopped member: its revision, or the reason why it is unusable. */
export type ExaminedDatabase =
  | {
      data: HostData
      revision: number
      /**
       * The number of keys, and in `sum` a hash of keys and values. Only set if the newest databases had to be
       * compared.
       */
      keys?: number
      sum?: number | undefined
      /** Why it could not be compared with another database of the same revision. */
      whyUncompared?: string
    }
  | { broken: string }

/**
 * Checks the databases of stopped members on their hosts, so that a recovery can choose one. If several have the
 * highest revision, also finds out whether their data is the same. Results are in the order of `locations`.
 */
export async function examineDatabases(
  session: Session,
  locations: readonly Pick<HostFile, 'host' | 'path'>[],
): Promise<ExaminedDatabase[]> {
  const results = await Promise.all(locations.map((location) => examine(session, location)))
  const readable = results.filter((each) => 'data' in each)
  const highest = Math.max(...readable.map(({ revision }) => revision))
  const newest = readable.filter(({ revision }) => revision === highest)
  // Equal file hashes prove equal data. Different ones prove nothing, because they also cover leases and etcd's own
  // records, so then the keys are compared.
  if (new Set(newest.map(({ fileHash }) => fileHash)).size > 1) await compareKeys(session, newest)
  return results
}

type Readable = Extract<ExaminedDatabase, { revision: number }> & { fileHash: number; compacted: number }

async function examine(
  session: Session,
  location: Pick<HostFile, 'host' | 'path'>,
): Promise<Readable | { broken: string }> {
  const { host } = location
  const what = `check the database of ${host}`
  return task(session.emit, { id: `database-${host}`, what, host }, async (onProgress) => {
    const onHost = await findFile(session, location)
    if (onHost === undefined) return { broken: `there is no file ${location.path}` }
    try {
      const status = await readDatabaseStatus(session, onHost, { what, onProgress })
      const { compacted, ...facts } = await readFacts(session, onHost)
      const revision = Math.max(1, status.revision, compacted)
      const data = { ...facts, file: `the database of ${host}`, sizeBytes: onHost.sizeBytes, revision, onHost }
      return { data, revision, compacted, fileHash: status.hash }
    } catch (error) {
      if (error instanceof BrokenDatabase) return { broken: error.message }
      throw error
    }
  })
}

/**
 * The status of a database file, without its number of keys, which is useless: before 3.6 it counts all records, and
 * from 3.6 on it includes the record with which a restore has raised the revision.
 */
interface Status {
  hash: number
  revision: number
}

async function readDatabaseStatus(
  { cluster, connections, signal }: Session,
  file: HostFile,
  { what, onProgress }: { what: string; onProgress: OnProgress },
): Promise<Status> {
  const { etcdctl, etcdutl } = layoutOf(cluster)
  const script = { text: examineDatabase, args: [file.path, etcdctl, etcdutl] }
  const timeoutMs = 60_000 + timeForSize(file.sizeBytes)
  const result = await runScript(hostOf(connections, file.host), script, { what, signal, timeoutMs, onProgress })
  if (result.code === exitBroken) throw new BrokenDatabase(result.stderr.trim())
  if (result.code !== 0)
    throw new DeployError({
      ...scriptFailure(file.host, what, result),
      next: 'fix that and run the same command again, or choose other data with --from',
    })
  return parseStatus(result.stdout)
}

/** Throws `BrokenDatabase`, so that one host with a wrong answer does not keep the others from being used. */
export function parseStatus(output: string): Status {
  const [hash, revision] = ['hash', 'revision'].map((key) => new RegExp(`"${key}":(\\d{1,15})[,}]`).exec(output)?.[1])
  if (hash === undefined || revision === undefined) throw new BrokenDatabase('its status has no hash or revision')
  return { hash: Number(hash), revision: Number(revision) }
}

/**
 * Hashes the keys of each database on its host, and writes the results into the entries of `newest`. A failure is only
 * noted there, because it must not keep the cluster from coming back.
 */
async function compareKeys(session: Session, newest: readonly Readable[]): Promise<void> {
  const { cluster, signal } = session
  // The hash covers the history, so a copy of each database is first compacted to the same revision: the last but one,
  // or the last if a member has compacted that already.
  const compactAt = Math.max(...newest.map(({ revision, compacted }) => Math.max(revision - 1, compacted)))
  const hashes = await Promise.all(
    newest.map(async (database) => {
      const { host, path } = database.data.onHost
      const work = `${clusterOn(cluster, host).paths.data}/member.restoring`
      try {
        return {
          each: database,
          ...(await hashDatabase(session, { host, path, revision: database.revision, work }, compactAt)),
        }
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        database.whyUncompared = `${host} could not compare its data: ${error.answered ?? error.message}`
        return undefined
      }
    }),
  )
  const known = hashes.filter((each) => each !== undefined)
  if (known.length < hashes.length) return
  const areComparable = new Set(known.map(({ compacted }) => compacted)).size === 1
  const whyUncompared = 'their values cannot be compared, as a copy could not be compacted'
  // Databases without keys count as equal: etcd would hash the history that the compaction has not deleted yet.
  for (const { each: database, hash, keys } of known)
    Object.assign(database, { keys }, areComparable ? { sum: keys === 0 ? 0 : hash } : { whyUncompared })
}

export function warnOfUncompared({ emit }: Pick<Session, 'emit'>, all: readonly ExaminedDatabase[]): void {
  const reasons = new Set(all.flatMap((each) => ('data' in each ? (each.whyUncompared ?? []) : [])))
  for (const why of reasons) emit({ type: 'warning', message: `the survivors may differ: ${why}` })
}

/** The script's exit code if etcd's tool rejects the database. */
const exitBroken = 65
const examineDatabase = shellFile(import.meta.url, './examine-database.sh')
