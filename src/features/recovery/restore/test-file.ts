import { randomBytes } from 'node:crypto'
import { appendFileSync, chmodSync, rmSync } from 'node:fs'
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'

import { DeployError, refusedError } from '#base/errors.ts'
import { prepareSecretFile } from '#base/secret-files.ts'
import { suggest } from '#base/suggest.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testBeforeRestore, testRestore, type SnapshotToTest } from '#features/backups/api.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'

/**
 * Test-restores a local file on a host, as only etcd's own tools can prove that they restore it. If the host cannot run
 * the test, that is only a warning. But if the controller cannot read the database either, it is an error: the cluster
 * would be replaced with a file that nothing has checked.
 */
export function testFile(session: Session, snapshot: SnapshotToRestore, uploaded?: HostFile): Promise<void> {
  const test = async (target: SnapshotToTest): Promise<void> =>
    void (await (isDatabaseReadable(snapshot) ? testBeforeRestore : testStrictly)(session, target))
  if (uploaded === undefined) return withUpload(session, snapshot, test)
  return test({ host: uploaded.host, path: uploaded.path, local: snapshot.file })
}

/** Runs the test restore, and throws not only for a bad file, but also if the host cannot run the test. */
export async function testStrictly(session: Session, target: SnapshotToTest): Promise<void> {
  const message = await testRestore(session, target).catch((error: unknown) => {
    if (error instanceof DeployError)
      // Replace the advice, which would say that a restore does not need this test.
      error.next.splice(
        0,
        Infinity,
        'use another snapshot; if only the host is the cause, fix it and run the same command again',
      )
    throw error
  })
  session.emit({ type: 'note', message })
}

/** Copies a snapshot. If it lacks the checksum at its end, as a member's own database does, the copy gets one. */
export async function copyWithChecksum(
  { file, isProven, sha256 }: SnapshotToRestore,
  copy: string,
): Promise<SnapshotToRestore> {
  const mode = prepareSecretFile(copy)
  await copyFile(file, copy)
  chmodSync(copy, mode)
  if (!isProven) appendFileSync(copy, Buffer.from(sha256, 'hex'))
  return snapshotToRestore(copy, {})
}

/** Prepares the test of a file on the host of a follower, which has less to do than the leader. */
export async function withUpload<T>(
  session: Session,
  snapshot: SnapshotToRestore,
  test: (target: SnapshotToTest) => Promise<T>,
): Promise<T> {
  const hosts = reachedHosts(await observeHosts(session))
  const [host] = hosts.find(([, hostState]) => isHealthy(hostState) && !isLeader(hostState)) ?? hosts[0] ?? []
  if (host === undefined) throw refusedError({ message: 'no host can be reached', next: suggest`status` })
  const upload = ({ file, sizeBytes, sha256 }: SnapshotToRestore): Promise<T> =>
    test({ host, upload: { kind: 'file', path: file, size: sizeBytes, sha256 } })
  if (snapshot.isProven) return upload(snapshot)
  const complete = join(session.state.snapshotFolder(), `test-${randomBytes(4).toString('hex')}.db`)
  try {
    return await upload(await copyWithChecksum(snapshot, complete))
  } finally {
    rmSync(complete, { force: true })
  }
}
