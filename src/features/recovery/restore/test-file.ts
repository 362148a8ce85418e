import { randomBytes } from 'node:crypto'
import { appendFileSync, chmodSync, rmSync } from 'node:fs'
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testBeforeRestore, testRestore, type Tested } from '#features/backups/api.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { isRead } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'

/**
 * Only etcd's own tools can prove that they restore a file. A host that cannot test is no reason to refuse it, unless
 * the controller cannot read it either: then nothing has checked the file for which a cluster would end.
 */
export function testFile(session: Session, snapshot: SnapshotToRestore, uploaded?: HostFile): Promise<void> {
  const test = async (tested: Tested): Promise<void> =>
    void (await (isRead(snapshot) ? testBeforeRestore : testStrictly)(session, tested))
  if (uploaded === undefined) return withUpload(session, snapshot, test)
  return test({ host: uploaded.host, path: uploaded.path, local: snapshot.file })
}

/** Also throws if the host cannot test. */
export async function testStrictly(session: Session, tested: Tested): Promise<void> {
  const message = await testRestore(session, tested).catch((error: unknown) => {
    if (error instanceof DeployError)
      error.next.splice(
        0,
        Infinity,
        'use another snapshot; if only the host is the cause, fix it and run the same command again',
      )
    throw error
  })
  session.emit({ type: 'note', message })
}

/** Copies a file. With its checksum at the end, the copy of a member's own file is an ordinary snapshot. */
export async function copyWithChecksum(
  { file, isProven, sha256 }: SnapshotToRestore,
  copy: string,
): Promise<SnapshotToRestore> {
  await copyFile(file, copy)
  chmodSync(copy, 0o600)
  if (!isProven) appendFileSync(copy, Buffer.from(sha256, 'hex'))
  return snapshotToRestore(copy, {})
}

/** Prepares the test of a file on the host of a follower, which has less to do than the leader. */
export async function withUpload<T>(
  session: Session,
  snapshot: SnapshotToRestore,
  test: (tested: Tested) => Promise<T>,
): Promise<T> {
  const hosts = reachedHosts(await observeHosts(session))
  const [host] = hosts.find(([, on]) => isHealthy(on) && !isLeader(on)) ?? hosts[0] ?? []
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
