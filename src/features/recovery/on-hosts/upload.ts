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

/** Uploads a snapshot to the first host of the inventory, whose member is restored first. */
export function uploadToFirstHost(session: Session, snapshot: SnapshotToRestore): Promise<HostFile> {
  const host = session.cluster.nodes[0]?.name ?? ''
  const upload = withLocks(session, async (locked) => {
    const onHost = await uploadUnderLock(locked, host, snapshot)
    // A copy of a member's own database lacks the checksum that ends a snapshot. Append it, as the test restore needs
    // it.
    if (!snapshot.isProven)
      await runChange(locked, host, 'add the checksum', {
        text: 'printf %s "$2" | base64 -d >>"$1"',
        args: [onHost.path, Buffer.from(snapshot.sha256, 'hex').toString('base64')],
      })
    return onHost
  })
  return removingUploadsOnError(session, upload)
}

/**
 * Removes the uploads from the hosts if `work` fails. They stay after an interruption, because the next run resumes
 * them, and if another run holds the locks, which may need them.
 */
export function removingUploadsOnError<T>(session: Session, work: Promise<T>): Promise<T> {
  return work.catch(async (error: unknown) => {
    if (session.signal.aborted) noteUploads(session)
    // The first error is the one to report.
    else if (!(error instanceof AnotherRun)) await removeUploads(session).catch(() => noteUploads(session))
    throw error
  })
}

export function noteUploads({ cluster, emit }: Session): void {
  const directories = new Set(cluster.nodes.map(({ name }) => uploadDirectory(cluster, name)))
  const message = `the hosts may have a copy of the data in ${[...directories].join(', ')}; delete it if you do not run the command again`
  emit({ type: 'note', message })
}

export function uploadTo(session: Session, host: NodeName, snapshot: LocalSnapshot): Promise<HostFile> {
  return withLocks(session, (locked) => uploadUnderLock(locked, host, snapshot))
}

async function uploadUnderLock(session: Session, host: NodeName, snapshot: LocalSnapshot): Promise<HostFile> {
  const directory = uploadDirectory(session.cluster, host)
  await runChange(session, host, `make ${directory}`, {
    text: makeDirectory,
    args: [directory, String(snapshot.sizeBytes)],
  })
  const path = await uploadSnapshot(session, hostOf(session.connections, host), snapshot, directory)
  return { host, path, sizeBytes: snapshot.sizeBytes }
}

/**
 * Removes the directory with the uploads and the data built from them. That only frees space, so a failure is a
 * warning.
 */
export function removeUploads(session: Session): Promise<void> {
  return withLocks(session, removeUploadsUnderLock)
}

/** Like `removeUploads`, for a caller that holds the locks. */
export async function removeUploadsUnderLock(session: Session): Promise<void> {
  const { cluster, connections, emit, signal } = session
  const hosts = cluster.nodes.filter(({ name }) => connections.get(name)?.kind === 'connected')
  await Promise.all(
    hosts.map(async ({ name: host }) => {
      const directory = uploadDirectory(cluster, host)
      try {
        await runChange(session, host, `remove ${directory}`, { text: 'rm -rf -- "$1"', args: [directory] })
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        emit({ type: 'warning', host, message: `${directory} may still have a copy of the snapshot: ${error.message}` })
      }
    }),
  )
}

async function runChange(
  { connections, signal, fence }: Session,
  host: NodeName,
  what: string,
  script: Script,
): Promise<void> {
  const result = await runScript(
    hostOf(connections, host),
    { ...script, changes: true },
    { what, signal, timeoutMs: 300_000, fence },
  )
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
}

const makeDirectory = shellFile(import.meta.url, './make-upload-directory.sh')
