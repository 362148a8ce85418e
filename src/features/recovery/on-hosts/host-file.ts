import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { Session } from '#session/session.ts'

/** A snapshot, or the database of a member, on a host. */
export interface HostFile {
  host: NodeName
  path: string
  sizeBytes: number
  /** Identifies the database of a member after its directory was renamed. */
  inode?: string
}

/** Returns the file with its present path and size, or undefined if it no longer exists. */
export async function findFile(
  { cluster, connections, signal }: Session,
  { host, path, inode }: Omit<HostFile, 'sizeBytes'>,
): Promise<Required<HostFile> | undefined> {
  const what = `look for ${path}`
  const { data } = clusterOn(cluster, host).paths
  const script = { text: find, args: [path, inode ?? '', data] }
  const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 30_000 })
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
  if (result.stdout === '') return undefined
  const found = parseFound(result.stdout, path, data)
  if (found !== undefined) return { host, ...found }
  throw new DeployError({ ...scriptFailure(host, what, result), answered: result.stdout.slice(0, 200) })
}

/** The path goes into the operation record, so it must be the known one, or that of a renamed database in `data`. */
export function parseFound(output: string, known: string, data: string): Omit<Required<HostFile>, 'host'> | undefined {
  const [, inode, size, path = ''] = /^(\d{1,20}) (\d{1,15}) (.*)\n?$/.exec(output) ?? []
  const isRenamed = path.startsWith(data) && /^\/member\.\d[\w.-]{0,60}\/snap\/db$/.test(path.slice(data.length))
  return inode !== undefined && (path === known || isRenamed) ? { path, sizeBytes: Number(size), inode } : undefined
}

const find = shellFile(import.meta.url, './find-file.sh')
