import { DeployError, specificCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { bytesContent } from '#desired/file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript, type ScriptResult } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task, type OnProgress } from '#engine/task.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { readKeysHash } from '#etcd/snapshot/snapshot-status.ts'
import type { FilePut } from '#host/host.ts'
import { makeThrowawayRoot } from '#pki/throwaway-root.ts'
import type { Session } from '#session/session.ts'
import { missingPrograms } from '#session/stages/missing-programs.ts'
import { programSettings, restoreTest, assignments } from '../job/texts.ts'

/**
 * The snapshot to test: a file on the host, or a file to upload. `local` is a copy of the host's file on the
 * controller. With it, the expected hash is computed from the file itself instead of taken from the backup's
 * description.
 */
export type SnapshotToTest =
  | { host: string; path: string; local?: string }
  | { host: string; upload: FilePut['content'] }

/** The host cannot run the test or compare the keys. The file may be good. */
class CannotTest extends DeployError {}

/** Restores a snapshot into a throwaway etcd on a host, compares all keys and values, and describes the result. */
export async function testRestore(session: Session, target: SnapshotToTest): Promise<string> {
  const { host } = target
  const what = `test the restore on ${host}`
  const tried = 'restore it into a new etcd on this host'
  const cannotTest = (cause: string): CannotTest =>
    new CannotTest({
      host,
      code: 'snapshot-not-tested',
      message: `the snapshot was not tested, and may be good: ${cause}`,
      tried,
      next: 'fix that, then run the same command again; a restore does not need this test',
    })
  return task(session.emit, { id: 'restore-test', what }, async (onProgress) => {
    const { code, stdout, stderr } = await runTest(session, target, { what, onProgress }).catch((error: unknown) => {
      throw session.signal.aborted || !(error instanceof DeployError) ? error : cannotTest(error.message)
    })
    const result = /^tested .*/m.exec(stdout)?.[0]
    // The host knows an upload only by the name of its copy, which the user has never seen.
    if (code === 0 && result !== undefined)
      return 'upload' in target ? result.replace('snapshot.db', 'the snapshot') : result
    const cause = /^(?:test failed|cannot test): (.*)/m.exec(stderr)?.[1] ?? stderr.trim()
    if (code !== exitBadFile) throw cannotTest(cause)
    throw new DeployError({
      host,
      message: 'the snapshot could not be restored in a test',
      tried,
      answered: cause,
      next: `the file is bad; use another backup: ${suggest`backup list`}`,
    })
  })
}

/**
 * Like `testRestore`, but throws only for a bad file. If the host cannot run the test, this warns and returns false,
 * because that must not prevent the restore.
 */
export async function testBeforeRestore(session: Session, target: SnapshotToTest): Promise<boolean> {
  try {
    session.emit({ type: 'note', message: await testRestore(session, target) })
    return true
  } catch (error) {
    if (!(error instanceof CannotTest)) throw error
    session.emit({ type: 'warning', code: specificCode(error), host: error.host, message: error.message })
    return false
  }
}

/** A database file on a host. `work` is a directory for a temporary copy of it. */
export interface DatabaseOnHost {
  host: string
  path: string
  revision: number
  work: string
}

/** Starts a throwaway etcd on a stopped member's database, compacts that copy up to `compactAt`, and hashes it. */
export function hashDatabase(
  session: Session,
  { host, path, revision, work }: DatabaseOnHost,
  compactAt: number,
): Promise<{ hash: number; compacted: number; keys: number }> {
  const what = `hash the keys of ${host}`
  return task(session.emit, { id: `hash-${host}`, what }, async (onProgress) => {
    const program = { text: hashScript, settings: { revision: String(revision), compact_at: String(compactAt), work } }
    const result = await runTest(session, { host, path }, { what, onProgress }, program)
    const [, hash, compacted, keys] = /^(\d+) (\d+) (\d+)$/m.exec(result.stdout) ?? []
    if (result.code !== 0 || hash === undefined) throw new DeployError(scriptFailure(host, what, result))
    return { hash: Number(hash), compacted: Number(compacted), keys: Number(keys) }
  })
}

const hashScript = shellFile(import.meta.url, './hash-database.sh')

/** The exit code with which test.sh reports a bad snapshot. */
const exitBadFile = 65

/**
 * Uploads a script with its settings, throwaway certificates and any missing etcd programs, and runs it on a snapshot.
 * By default, the script is the restore test.
 */
export async function runTest(
  session: Session,
  target: SnapshotToTest,
  step: { what: string; onProgress: OnProgress },
  program = { text: restoreTest(session.cluster), settings: {} },
): Promise<ScriptResult> {
  const { cluster, connections, signal } = session
  const { host } = target
  const binaries = await missingPrograms(session, host, folder)
  const binaryPaths = Object.fromEntries(binaries.map(({ path }) => [path.slice(folder.length + 1), path]))
  const directory = 'path' in target ? (cluster.backup?.directory ?? '') : ''
  const settings = {
    ...binaryPaths,
    ...certificatePaths,
    directory,
    ...(await readReferenceFacts(target)),
    ...program.settings,
  }
  const files = [
    privateFile('test.sh', program.text),
    privateFile('settings', programSettings(cluster) + assignments(settings)),
    ...(await certificates()),
    ...binaries,
  ]
  if ('upload' in target) files.push({ ...privateFile('snapshot.db', ''), content: target.upload })
  const uploadedKiB = 'upload' in target && target.upload.kind === 'file' ? target.upload.size / 1024 : undefined
  // An upload needs free space for three times its size, and 256 MiB more.
  const neededKiB = uploadedKiB === undefined ? 0 : Math.ceil(3 * uploadedKiB) + 256 * 1024
  const file = 'path' in target ? target.path : `${folder}/snapshot.db`
  const args = [folder, file, String(neededKiB), directory.slice(1), `${cluster.service.name}-backup`]
  // The script has its own limits, which grow with the file.
  return runScript(
    hostOf(connections, host),
    { text: launcherScript, args, files },
    { ...step, signal, timeoutMs: 24 * 3_600_000 },
  )
}

/** Computes the hash that the restored keys must have, if the controller has the file and can read it. */
async function readReferenceFacts(target: SnapshotToTest): Promise<Record<string, string>> {
  const local = 'path' in target ? target.local : target.upload.kind === 'file' ? target.upload.path : undefined
  const fileFacts = local === undefined ? undefined : await readKeysHash(local)
  if (fileFacts === undefined) return {}
  const { hash, clusterVersion } = fileFacts
  return { file_hash: String(hash), file_release: clusterVersion === null ? '' : minorSeries(clusterVersion) }
}

/** The test uses a disk, as a snapshot may not fit in memory. It avoids /var/tmp, where some hosts run no programs. */
const folder = '/var/lib/etcd-deploy-test'

function privateFile(name: string, text: string): FilePut {
  const content = bytesContent(Buffer.from(text))
  return { path: `${folder}/${name}`, mode: 0o600, owner: 'root', group: 'root', content }
}

/**
 * Creates throwaway certificates, so that only this test can read the restored data, even if the cluster has no TLS.
 */
async function certificates(): Promise<FilePut[]> {
  const root = await makeThrowawayRoot()
  return [
    privateFile('ca.crt', root.ca),
    privateFile('test.crt', root.certificate),
    privateFile('test.key', root.key.reveal()),
  ]
}

const certificate = `${folder}/test.crt`
const key = `${folder}/test.key`
const certificatePaths = {
  cert: certificate,
  key,
  server_cert: certificate,
  server_key: key,
  client_ca: `${folder}/ca.crt`,
}

const launcherScript = shellFile(import.meta.url, './run-test.sh')
