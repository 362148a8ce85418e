import { DeployError, specificCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { bytesContent } from '#desired/file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript, type ScriptResult } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task, type OnProgress } from '#engine/task.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { keysHashOf } from '#etcd/snapshot/snapshot-status.ts'
import type { FilePut } from '#host/host.ts'
import { makeThrowawayRoot } from '#pki/throwaway-root.ts'
import type { Session } from '#session/session.ts'
import { missingPrograms } from '#session/stages/missing-programs.ts'
import { programSettings, restoreTest, assignments } from '../job/texts.ts'

/**
 * The snapshot to test is a file on the host or a file to upload. `local` is a copy on the controller, with which the
 * test does not depend on the backup's description.
 */
export type Tested = { host: string; path: string; local?: string } | { host: string; upload: FilePut['content'] }

/** The host cannot run the test or compare the keys. The file may be good. */
class CannotTest extends DeployError {}

/** Restores a snapshot into a throwaway etcd on a host, compares all keys and values, and describes the result. */
export async function testRestore(session: Session, tested: Tested): Promise<string> {
  const { host } = tested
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
    const { code, stdout, stderr } = await runTest(session, tested, { what, onProgress }).catch((error: unknown) => {
      throw session.signal.aborted || !(error instanceof DeployError) ? error : cannotTest(error.message)
    })
    const result = /^tested .*/m.exec(stdout)?.[0]
    // The host knows an upload only by the name of its copy, which the user has never seen.
    if (code === 0 && result !== undefined)
      return 'upload' in tested ? result.replace('snapshot.db', 'the snapshot') : result
    const cause = /^(?:test failed|cannot test): (.*)/m.exec(stderr)?.[1] ?? stderr.trim()
    if (code !== badFile) throw cannotTest(cause)
    throw new DeployError({
      host,
      message: 'the snapshot could not be restored in a test',
      tried,
      answered: cause,
      next: `the file is bad; use another backup: ${suggest`backup list`}`,
    })
  })
}

/** Throws only for a bad file: a host that cannot test must not keep a cluster from coming back. Returns false then. */
export async function testBeforeRestore(session: Session, tested: Tested): Promise<boolean> {
  try {
    session.emit({ type: 'note', message: await testRestore(session, tested) })
    return true
  } catch (error) {
    if (!(error instanceof CannotTest)) throw error
    session.emit({ type: 'warning', code: specificCode(error), host: error.host, message: error.message })
    return false
  }
}

/** `work`: a directory for its copy. */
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
    const program = { text: hashing, settings: { revision: String(revision), compact_at: String(compactAt), work } }
    const result = await runTest(session, { host, path }, { what, onProgress }, program)
    const [, hash, compacted, keys] = /^(\d+) (\d+) (\d+)$/m.exec(result.stdout) ?? []
    if (result.code !== 0 || hash === undefined) throw new DeployError(scriptFailure(host, what, result))
    return { hash: Number(hash), compacted: Number(compacted), keys: Number(keys) }
  })
}

const hashing = shellFile(import.meta.url, './hash-database.sh')

/** The exit code of test.sh. */
const badFile = 65

export async function runTest(
  session: Session,
  tested: Tested,
  step: { what: string; onProgress: OnProgress },
  program = { text: restoreTest(session.cluster), settings: {} },
): Promise<ScriptResult> {
  const { cluster, connections, signal } = session
  const { host } = tested
  const programs = await missingPrograms(session, host, folder)
  const paths = Object.fromEntries(programs.map(({ path }) => [path.slice(folder.length + 1), path]))
  const ofBackups = 'path' in tested ? { directory: cluster.backup?.directory ?? '' } : {}
  const settings = { ...paths, ...certificatePaths, ...ofBackups, ...(await reference(tested)), ...program.settings }
  const files = [
    secret('test.sh', program.text),
    secret('settings', programSettings(cluster) + assignments(settings)),
    ...(await certificates()),
    ...programs,
  ]
  if ('upload' in tested) files.push({ ...secret('snapshot.db', ''), content: tested.upload })
  const uploadedKiB = 'upload' in tested && tested.upload.kind === 'file' ? tested.upload.size / 1024 : undefined
  const neededKiB = uploadedKiB === undefined ? 0 : Math.ceil(3 * uploadedKiB) + 256 * 1024
  const args = [folder, 'path' in tested ? tested.path : `${folder}/snapshot.db`, String(neededKiB)]
  // The script has its own limits, which grow with the file.
  return runScript(
    hostOf(connections, host),
    { text: run, args, files },
    { ...step, signal, timeoutMs: 24 * 3_600_000 },
  )
}

/** The facts about the file with which the host compares the restored data. */
async function reference(tested: Tested): Promise<Record<string, string>> {
  const local = 'path' in tested ? tested.local : tested.upload.kind === 'file' ? tested.upload.path : undefined
  const found = local === undefined ? undefined : await keysHashOf(local)
  if (found === undefined) return {}
  const { hash, clusterVersion } = found
  return { file_hash: String(hash), file_release: clusterVersion === null ? '' : minorSeries(clusterVersion) }
}

/** The test uses a disk, as a snapshot may not fit in memory. It avoids /var/tmp, where some hosts run no programs. */
const folder = '/var/lib/etcd-deploy-test'

function secret(name: string, text: string): FilePut {
  const content = bytesContent(Buffer.from(text))
  return { path: `${folder}/${name}`, mode: 0o600, owner: 'root', group: 'root', content }
}

/**
 * Creates throwaway certificates, so that only this test can read the restored data, even if the cluster has no TLS.
 */
async function certificates(): Promise<FilePut[]> {
  const root = await makeThrowawayRoot()
  return [secret('ca.crt', root.ca), secret('test.crt', root.certificate), secret('test.key', root.key.reveal())]
}

const [certificate, key] = [`${folder}/test.crt`, `${folder}/test.key`]
const certificatePaths = {
  cert: certificate,
  key,
  server_cert: certificate,
  server_key: key,
  client_ca: `${folder}/ca.crt`,
}

const run = shellFile(import.meta.url, './run-test.sh')
