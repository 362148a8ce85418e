import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { AnotherRun } from '#engine/locks.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { Script } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { uploadSnapshot, type LocalSnapshot } from '#transfer/upload.ts'
import { uploadDirectory } from './directories.ts'

/** Uploads a file to the host of the first member, for its test and its restore. */
export function withUploaded<T>(
  session: Session,
  snapshot: SnapshotToRestore,
  use: (onHost: HostFile) => Promise<T>,
): Promise<T> {
  const host = session.cluster.nodes[0]?.name ?? ''
  const work = uploadTo(session, host, snapshot).then(async (onHost) => {
    // With its checksum at the end, the copy of a member's own file is an ordinary snapshot, which the test needs.
    if (!snapshot.isProven)
      await change(session, host, 'add the checksum', {
        text: 'printf %s "$2" | base64 -d >>"$1"',
        args: [onHost.path, Buffer.from(snapshot.sha256, 'hex').toString('base64')],
      })
    return use(onHost)
  })
  return removingUploadsOnError(session, work)
}

/** After an interruption they stay, because the next run uses what has arrived. Another run may need them too. */
export function removingUploadsOnError<T>(session: Session, work: Promise<T>): Promise<T> {
  return work.catch(async (error: unknown) => {
    if (session.signal.aborted) noteUploads(session)
    else if (!(error instanceof AnotherRun)) await removeUploads(session)
    throw error
  })
}

function noteUploads({ cluster, emit }: Session): void {
  const directories = new Set(cluster.nodes.map(({ name }) => uploadDirectory(cluster, name)))
  const message = `the hosts may have a copy of the data in ${[...directories].join(', ')}; delete it if you do not run the command again`
  emit({ type: 'note', message })
}

export function uploadTo(whole: Session, host: NodeName, snapshot: LocalSnapshot): Promise<HostFile> {
  const directory = uploadDirectory(whole.cluster, host)
  return withLocks(whole, async (session) => {
    await change(session, host, `make ${directory}`, {
      text: makeDirectory,
      args: [directory, String(snapshot.sizeBytes)],
    })
    const path = await uploadSnapshot(session, hostOf(session.connections, host), snapshot, directory)
    return { host, path, sizeBytes: snapshot.sizeBytes }
  })
}

/** Also removes prepared data. A copy that stays only takes space, so a failure is a warning. */
export async function removeUploads(session: Session): Promise<void> {
  const { cluster, connections, emit, signal } = session
  const hosts = cluster.nodes.filter(({ name }) => connections.get(name)?.kind === 'connected')
  await Promise.all(
    hosts.map(async ({ name: host }) => {
      const directory = uploadDirectory(cluster, host)
      try {
        await change(session, host, `remove ${directory}`, { text: 'rm -rf -- "$1"', args: [directory] })
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        emit({ type: 'warning', host, message: `${directory} may still have a copy of the snapshot: ${error.message}` })
      }
    }),
  )
}

async function change({ connections, signal }: Session, host: NodeName, what: string, script: Script): Promise<void> {
  const result = await runScript(
    hostOf(connections, host),
    { ...script, changes: true },
    { what, signal, timeoutMs: 300_000 },
  )
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
}

const makeDirectory = shellFile(import.meta.url, './make-upload-directory.sh')
