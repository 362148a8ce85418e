import { fstatSync } from 'node:fs'
import { posix } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { bytesOf } from '#etcd/snapshot/file-bytes.ts'
import { withSnapshotFileSync } from '#etcd/snapshot/snapshot-file.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObserveContext } from '../hosts.ts'
import { readOnHost, type PageReader } from './read-pages.ts'
import { databaseFile } from './stored-database.ts'

/** A snapshot, or the database of a member, on a host. */
export interface HostFile {
  host: NodeName
  path: string
  sizeBytes: number
  /**
   * Data is set aside by renaming its directory `member` to `member.DATE`. The inode identifies the database
   * afterwards.
   */
  inode?: string
}

/** Returns the file with its present path and size, or undefined if it no longer exists. */
export async function findFile(
  { cluster, connections, signal }: ObserveContext,
  { host, path, inode }: Omit<HostFile, 'sizeBytes'>,
): Promise<Required<HostFile> | undefined> {
  const what = `look for ${path}`
  const { data } = clusterOn(cluster, host).paths
  const script = { text: find, args: [path, inode ?? '', data] }
  const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 30_000 })
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
  if (result.stdout === '') return undefined
  const file = parseHostFile(result.stdout, path, data)
  if (file !== undefined) return { host, ...file }
  throw new DeployError({ ...scriptFailure(host, what, result), answered: result.stdout.slice(0, 200) })
}

/**
 * Parses `INODE SIZE PATH`, the output of find-file.sh. The path is stored for resuming the command, and a host could
 * forge it. So it must be the `known` one, or that of a renamed database in the directory `data`.
 */
export function parseHostFile(
  output: string,
  known: string,
  data: string,
): Omit<Required<HostFile>, 'host'> | undefined {
  const [, inode, size, path = ''] = /^(\d{1,20}) (\d{1,15}) (.*)\n?$/.exec(output) ?? []
  const [, name] = /^\/member\.\d[\w.-]{0,60}\/snap\/([^/]+)$/.exec(path.slice(data.length)) ?? []
  const isRenamed = path.startsWith(data) && name === posix.basename(known)
  return inode !== undefined && (path === known || isRenamed) ? { path, sizeBytes: Number(size), inode } : undefined
}

export function databaseOf(cluster: Cluster, name: NodeName): string {
  return databaseFile(clusterOn(cluster, name))
}

/**
 * The path for the copy of a stopped member's database to which its log was applied. It lies beside the database, so it
 * is renamed with it. If the member starts again instead, the copy is outdated, and etcd 3.4 and later delete it, like
 * every file there whose name begins with `tmp`.
 */
export function appliedCopyOf(database: string): string {
  return `${posix.dirname(database)}/tmp-with-log.db`
}

/** Finds that copy, if there is one, also after the database was renamed. */
export async function findAppliedCopy(
  context: ObserveContext,
  database: Omit<HostFile, 'sizeBytes'>,
): Promise<Required<HostFile> | undefined> {
  if (context.connections.get(database.host)?.kind !== 'connected') return undefined
  const file = await findFile(context, database)
  return file && findFile(context, { host: file.host, path: appliedCopyOf(file.path) })
}

/** The databases that the members of these hosts have now. */
export async function readDatabasesOn(context: ObserveContext, hosts: readonly NodeName[]): Promise<HostFile[]> {
  const lookups = hosts.map((host) => findFile(context, { host, path: databaseOf(context.cluster, host) }))
  return (await Promise.all(lookups)).filter((file) => file !== undefined)
}

/** A database on the controller or on a host. */
export type DatabaseLocation = { file: string } | HostFile

/**
 * Runs `reader` on a bbolt database. Of a file on a host, only the pages that it reads are fetched, up to `maxBytes`.
 */
export async function readPages<T>(
  context: ObserveContext,
  location: DatabaseLocation,
  reader: PageReader<T>,
  limit: { maxBytes?: number } = {},
): Promise<T> {
  if ('host' in location) return readOnHost(context, { ...location, ...limit }, reader)
  return withSnapshotFileSync(location.file, ({ descriptor }) =>
    reader(bytesOf(descriptor), fstatSync(descriptor).size),
  )
}

const find = shellFile(import.meta.url, './find-file.sh')
