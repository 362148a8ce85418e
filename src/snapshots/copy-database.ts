import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task } from '#engine/task.ts'
import type { NodeName } from '#inventory/model.ts'
import { databaseOf } from '#observe/data/host-file.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { EarlierCopyKept, receiveSnapshot, SourceFailed } from '#transfer/receive.ts'

/**
 * Copies the database of a stopped member to `file`, and appends its SHA-256, which makes it an ordinary snapshot. An
 * earlier copy in `file` is replaced, unless the new one is damaged: then it stays, and this returns false. With
 * `mayBeInUse`, the member may run. Such a copy may be inconsistent, so never restore it.
 */
export async function copyDatabase(
  { cluster, connections, signal, emit }: ObserveContext,
  host: NodeName,
  file: string,
  { mayBeInUse = false, path = databaseOf(cluster, host) } = {},
): Promise<boolean> {
  const named = { id: `database-${host}`, what: `copy the database of ${host}` }
  const failed = (facts: { code: number; stderr: string }): SourceFailed =>
    new SourceFailed({
      ...scriptFailure(host, named.what, facts),
      next: 'run the same command again; if the disk is faulty, choose other data with --from',
    })
  const damaged = (stderr: string): SourceFailed => failed({ code: 0, stderr })
  const copying = task(emit, named, () =>
    receiveSnapshot(
      { emit, signal, file, sizeBytes: Infinity, addsChecksum: true, replaces: true, damaged },
      async (local) => {
        const script = { text: mayBeInUse ? 'cat -- "$1"' : readUnused, args: [path] }
        const stdoutTo = (chunk: Uint8Array): void => {
          local.write(chunk)
          emit({ type: 'progress', ...named, host, done: local.sizeBytes(), unit: 'bytes' })
        }
        const options = { what: named.what, signal, timeoutMs: 60_000, stdoutTo }
        const result = await runScript(hostOf(connections, host), script, options)
        if (result.code !== 0) throw failed(result)
      },
    ),
  )
  return copying.then(
    () => true,
    (error: unknown) => {
      if (!(error instanceof EarlierCopyKept)) throw error
      return false
    },
  )
}

const readUnused = shellFile(import.meta.url, './read-unused-database.sh')
