import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { hostOf } from '../../../engine/observe.ts'
import { runScript } from '../../../engine/run-script.ts'
import { task } from '../../../engine/task.ts'
import { DeployError } from '../../../base/errors.ts'
import { snapshotSummer } from '../../../etcd/snapshot/snapshot-sum.ts'
import type { Session } from '../../../session/session.ts'
import { createSnapshotFile } from '../../../session/snapshot/local-file.ts'
import { pathOf, type BackupJson } from './read-backups.ts'
import { testBeforeRestore } from './test-restore.ts'

/** Fetches a backup for a restore, and tests it if no test has restored it yet. Returns the path of the file. */
export async function fetchTested(session: Session, backup: BackupJson): Promise<string> {
  const { cluster } = session
  const { name, host, tested } = backup
  const file = join(session.state.snapshotFolder(), `${name}.db`)
  // An earlier run has fetched it, and was interrupted later.
  const local = existsSync(file) ? file : await fetchBackup(session, backup, file)
  if (tested === null) await testBeforeRestore(session, { host, path: pathOf(cluster, backup), local })
  return local
}

/** Copies a backup into a new local file, which appears only after it was verified. */
export async function fetchBackup(
  { cluster, connections, signal, emit }: Session,
  backup: BackupJson,
  file: string,
): Promise<string> {
  const { name, host, sizeBytes } = backup
  const path = pathOf(cluster, backup)
  const named = { id: 'backup', what: `fetch ${name} from ${host}` }
  const local = createSnapshotFile(file)
  const sum = snapshotSummer()
  try {
    await task(emit, named, async () => {
      const script = { text: 'cat -- "$1"', args: [path] }
      const result = await runScript(hostOf(connections, host), script, {
        what: named.what,
        signal,
        timeoutMs: 24 * 3_600_000,
        stdoutTo: (chunk) => {
          local.write(chunk)
          sum.add(chunk)
          emit({ type: 'progress', ...named, host, done: sum.sizeBytes(), total: sizeBytes, unit: 'bytes' })
        },
      })
      const checked = sum.end()
      const broken = result.code === 0 ? ('broken' in checked ? checked.broken : undefined) : result.stderr
      if (broken !== undefined)
        throw new DeployError({
          host,
          message: `${name} could not be fetched`,
          tried: `read ${path}`,
          answered: broken,
          next: 'use another backup: etcd-deploy backup list',
        })
    })
    local.keep()
    return local.path
  } catch (error) {
    local.discard()
    throw error
  }
}
