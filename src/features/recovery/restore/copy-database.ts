import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { shellFile } from '../../../base/shell-file.ts'
import { hostOf } from '../../../engine/observe.ts'
import { runScript } from '../../../engine/run-script.ts'
import { scriptFailure } from '../../../engine/script-failure.ts'
import { task } from '../../../engine/task.ts'
import { DeployError } from '../../../base/errors.ts'
import type { Cluster, NodeName } from '../../../inventory/model.ts'
import { clusterOn } from '../../../inventory/paths/cluster-on.ts'
import type { Session } from '../../../session/session.ts'
import { createSnapshotFile } from '../../../session/snapshot/local-file.ts'

/** Copies the database of a stopped member, and appends its SHA-256, which makes it an ordinary snapshot. Replaces an earlier copy. */
export async function copyDatabase(
  { cluster, connections, signal, emit }: Session,
  host: NodeName,
  file: string,
): Promise<void> {
  const named = { id: `database-${host}`, what: `copy the database of ${host}` }
  rmSync(file, { force: true })
  const local = createSnapshotFile(file)
  const sum = createHash('sha256')
  let done = 0
  const stdoutTo = (chunk: Uint8Array): void => {
    local.write(chunk)
    sum.update(chunk)
    done += chunk.length
    emit({ type: 'progress', ...named, host, done, unit: 'bytes' })
  }
  try {
    await task(emit, named, async () => {
      const script = { text: readUnused, args: [databaseOf(cluster, host)] }
      const { code, stderr } = await runScript(hostOf(connections, host), script, {
        what: named.what,
        signal,
        timeoutMs: 24 * 3_600_000,
        stdoutTo,
      })
      if (code !== 0)
        throw new DeployError({
          ...scriptFailure(host, named.what, { code, stderr }),
          next: 'run the same command again; if the disk is faulty, choose other data with --from',
        })
    })
    local.write(sum.digest())
    local.keep()
  } finally {
    local.discard()
  }
}

export function databaseOf(cluster: Cluster, name: NodeName): string {
  return `${clusterOn(cluster, name).paths.data}/member/snap/db`
}

export function copyPath({ cluster, state }: Session, clusterId: string, name: string): string {
  return join(state.snapshotFolder(), `${cluster.name}-${clusterId}-${name}.db`)
}

const readUnused = shellFile(import.meta.url, './read-unused-database.sh')
