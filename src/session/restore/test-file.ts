import { randomBytes } from 'node:crypto'
import { appendFileSync, chmodSync, copyFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { refusedError } from '../../errors.ts'
import { snapshotToRestore, type SnapshotToRestore } from '../../etcd/snapshot-status.ts'
import { seeHosts } from '../../observe/hosts.ts'
import { isHealthy, isLeader } from '../../observe/members.ts'
import { reachedHosts } from '../../observe/state.ts'
import { testBeforeRestore, type Tested } from '../backup/test-restore.ts'
import type { Session } from '../session.ts'
import { snapshotFolder } from '../snapshot/folder.ts'

/** Only etcd's own tools can prove that they restore a file. A host that cannot test is no reason to refuse it. */
export function testFile(session: Session, snapshot: SnapshotToRestore): Promise<void> {
  return withUpload(session, snapshot, (tested) => testBeforeRestore(session, tested))
}

/** Prepares the test of a file on the host of a follower, which has less to do than the leader. */
export async function withUpload<T>(
  session: Session,
  snapshot: SnapshotToRestore,
  test: (tested: Tested) => Promise<T>,
): Promise<T> {
  const hosts = reachedHosts(await seeHosts(session))
  const [host] = hosts.find(([, on]) => isHealthy(on) && !isLeader(on)) ?? hosts[0] ?? []
  if (host === undefined) throw refusedError({ message: 'no host can be reached', next: 'etcd-deploy status' })
  const upload = ({ file, sizeBytes, sha256 }: SnapshotToRestore): Promise<T> =>
    test({ host, upload: { kind: 'file', path: file, size: sizeBytes, sha256 } })
  if (snapshot.isProven) return upload(snapshot)
  // With its checksum at the end, the copy of a member's own file is an ordinary snapshot.
  const complete = join(snapshotFolder(session.cluster), `test-${randomBytes(4).toString('hex')}.db`)
  try {
    copyFileSync(snapshot.file, complete)
    chmodSync(complete, 0o600)
    appendFileSync(complete, Buffer.from(snapshot.sha256, 'hex'))
    return await upload(snapshotToRestore(complete, {}))
  } finally {
    rmSync(complete, { force: true })
  }
}
