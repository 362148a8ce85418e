import { DeployError } from '../../../base/errors.ts'
import { shellFile } from '../../../base/shell-file.ts'
import { hostOf } from '../../../engine/observe.ts'
import { runScript } from '../../../engine/run-script.ts'
import { scriptFailure } from '../../../engine/script-failure.ts'
import type { NodeName } from '../../../inventory/model.ts'
import { clusterOn } from '../../../inventory/paths/cluster-on.ts'
import type { Session } from '../../../session/session.ts'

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
  const script = { text: find, args: [path, inode ?? '', clusterOn(cluster, host).paths.data] }
  const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 30_000 })
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
  const found = /^(\d+) (\d+) (.*)$/m.exec(result.stdout)
  if (found === null) return undefined
  const [, number = '', size, now = ''] = found
  return { host, path: now, sizeBytes: Number(size), inode: number }
}

const find = shellFile(import.meta.url, './find-file.sh')
