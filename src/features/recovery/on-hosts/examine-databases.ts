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

export type Examined =
  | {
      data: HostData
      revision: number
      /** These two are only set for the newest databases, if they had to be compared. */
      keys?: number
      sum?: number | undefined
      /** Why it could not be compared with another database of the same revision. */
      whyUncompared?: string
    }
  | { broken: string }

/** Checks stopped members' databases on their hosts, and compares the newest. Results are in the order of `places`. */
export async function examineDatabases(
  session: Session,
  places: readonly Pick<HostFile, 'host' | 'path'>[],
): Promise<Examined[]> {
  const all = await Promise.all(places.map((place) => examine(session, place)))
  const readable = all.filter((each) => 'data' in each)
  const highest = Math.max(...readable.map(({ revision }) => revision))
  const newest = readable.filter(({ revision }) => revision === highest)
  // The hash of a file also covers leases and etcd's own records, so different ones prove nothing.
  if (new Set(newest.map(({ fileHash }) => fileHash)).size > 1) await compareKeys(session, newest)
  return all
}

type Readable = Extract<Examined, { revision: number }> & { fileHash: number; compacted: number }

async function examine(
  session: Session,
  place: Pick<HostFile, 'host' | 'path'>,
): Promise<Readable | { broken: string }> {
  const { host } = place
  const what = `check the database of ${host}`
  return task(session.emit, { id: `database-${host}`, what, host }, async (onProgress) => {
    const onHost = await findFile(session, place)
    if (onHost === undefined) return { broken: `there is no file ${place.path}` }
    try {
      const status = await statusOf(session, onHost, { what, onProgress })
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

async function statusOf(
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

/** A host that cannot compare must not keep the cluster from coming back. */
async function compareKeys(session: Session, newest: readonly Readable[]): Promise<void> {
  const { cluster, signal } = session
  // In an idle cluster, one member may have compacted its last revision while another has not.
  const compactAt = Math.max(...newest.map(({ revision, compacted }) => Math.max(revision - 1, compacted)))
  const hashes = await Promise.all(
    newest.map(async (each) => {
      const { host, path } = each.data.onHost
      const work = `${clusterOn(cluster, host).paths.data}/member.restoring`
      try {
        return { each, ...(await hashDatabase(session, { host, path, revision: each.revision, work }, compactAt)) }
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        each.whyUncompared = `${host} could not compare its data: ${error.answered ?? error.message}`
        return undefined
      }
    }),
  )
  const known = hashes.filter((each) => each !== undefined)
  if (known.length < hashes.length) return
  const areComparable = new Set(known.map(({ compacted }) => compacted)).size === 1
  const whyUncompared = 'their values cannot be compared, as a copy could not be compacted'
  // Without any key, etcd hashes the history that the compaction has not deleted yet.
  for (const { each, hash, keys } of known)
    Object.assign(each, { keys }, areComparable ? { sum: keys === 0 ? 0 : hash } : { whyUncompared })
}

export function warnOfUncompared({ emit }: Pick<Session, 'emit'>, all: readonly Examined[]): void {
  const reasons = new Set(all.flatMap((each) => ('data' in each ? (each.whyUncompared ?? []) : [])))
  for (const why of reasons) emit({ type: 'warning', message: `the survivors may differ: ${why}` })
}

const exitBroken = 65
const examineDatabase = shellFile(import.meta.url, './examine-database.sh')
