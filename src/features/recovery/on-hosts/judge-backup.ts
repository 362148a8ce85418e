import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { testBeforeRestore } from '#features/backups/api.ts'
import { pathOf, type BackupJson } from '#features/past/api.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { readFacts } from '#observe/data/stored-facts.ts'
import { isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'
import type { HostData } from '../restore/data.ts'
import { testStrictly } from '../restore/test-file.ts'

/**
 * Verifies a backup on its host, by a test restore. If it has passed one before, or the host cannot run one, only its
 * checksum is verified. If the controller cannot read the database, the test must succeed.
 */
export async function judgeBackup(session: Session, backup: BackupJson): Promise<HostData> {
  const data = await describeBackup(session, backup)
  const { host, path } = data.onHost
  if (!isDatabaseReadable(data)) await testStrictly(session, { host, path })
  // A test verifies the checksum too.
  else if (backup.tested !== null || !(await testBeforeRestore(session, { host, path })))
    await verifyChecksum(session, backup.name, data.onHost)
  return data
}

/** The facts that the checks of a restore need. */
export async function describeBackup(session: Session, backup: BackupJson): Promise<HostData> {
  const { name, host, sizeBytes, revision, keys } = backup
  const onHost = { host, path: pathOf(session.cluster, backup), sizeBytes }
  const facts = await readFacts(session, onHost).catch((error: unknown) => {
    if (!(error instanceof BrokenDatabase)) throw error
  })
  return { ...facts, file: name, sizeBytes, revision, totalKeys: keys, onHost }
}

function verifyChecksum({ connections, signal, emit }: Session, name: string, file: HostFile): Promise<void> {
  const { host, path, sizeBytes } = file
  const what = `verify ${name} on ${host}`
  return task(emit, { id: 'backup', what, host }, async (onProgress) => {
    const options = { what, signal, timeoutMs: 60_000 + timeForSize(sizeBytes), onProgress }
    const { code, stderr } = await runScript(hostOf(connections, host), { text: verify, args: [path] }, options)
    if (code !== 0)
      throw new DeployError({
        host,
        message: `${name} is damaged`,
        tried: `read ${path}`,
        answered: stderr.trim() || 'it does not match its checksum',
        next: `use another backup: ${suggest`backup list`}`,
      })
  })
}

const verify = shellFile(import.meta.url, '../../../snapshots/verify-checksum.sh')
