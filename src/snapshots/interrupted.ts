import { rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'

import { runScript } from '#engine/run-script.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { abandonedParts } from '#transfer/part-files.ts'
import type { SnapshotOnHost } from './large.ts'
import { findKeptScript, isKeptFolder, parseHeader } from './save-script.ts'

/** A download that can be resumed: the node whose host has the snapshot, and the age of that snapshot in seconds. */
export interface Interrupted {
  node: string
  ageS: number
  /** The snapshot that is still on the host. */
  kept: Required<SnapshotOnHost>
}

/**
 * Names the partial download on the controller. The name does not depend on the target file, which may differ in each
 * run.
 */
export function partName(clusterId: string, token: string, node: string): string {
  return `snapshot-${clusterId}-${token}-${node}`
}

/**
 * Finds an interrupted download of this cluster beside `file`, if its snapshot is still on the host. Removes the
 * partial files of the cluster's other downloads.
 */
export async function interruptedDownload(
  { cluster, connections, signal }: ObserveContext,
  clusterId: string,
  file: string,
): Promise<Interrupted | undefined> {
  for (const { name, path } of abandonedParts(dirname(resolve(file)))) {
    const [, id, token = '', node = ''] = /^snapshot-([0-9a-f]+)-([0-9a-f]{16})-(.+)$/.exec(name) ?? []
    if (id !== clusterId) continue
    const connection = cluster.nodes.some((each) => each.name === node) ? connections.get(node) : undefined
    if (connection?.kind === 'connected') {
      const options = { what: 'look for the snapshot of an interrupted download', signal, timeoutMs: 30_000 }
      const { stdout } = await runScript(connection.host, findKeptScript(cluster, token), options)
      const [folder = '', age = '', line = ''] = stdout.split('\n')
      const header = parseHeader(line)
      if (header !== undefined && isKeptFolder(cluster, token, folder) && /^-?\d{1,10}$/.test(age))
        return { node, ageS: Number(age), kept: { token, folder, header } }
    }
    await rm(path, { force: true })
  }
  return undefined
}
