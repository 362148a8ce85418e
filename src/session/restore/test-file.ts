import { refusedError } from '../../errors.ts'
import type { SnapshotToRestore } from '../../etcd/snapshot-status.ts'
import { seeHosts } from '../../observe/hosts.ts'
import { isHealthy, isLeader } from '../../observe/members.ts'
import { reachedHosts } from '../../observe/state.ts'
import { testBeforeRestore, type Tested } from '../backup/test-restore.ts'
import type { Session } from '../session.ts'

/** Only etcd's own tools can prove that they restore a file. A host that cannot test is no reason to refuse it. */
export async function testFile(session: Session, snapshot: SnapshotToRestore): Promise<void> {
  await testBeforeRestore(session, await uploadOf(session, snapshot))
}

/** Chooses the host of a follower, which has less to do than the leader. */
export async function uploadOf(session: Session, { file, sizeBytes, sha256 }: SnapshotToRestore): Promise<Tested> {
  const hosts = reachedHosts(await seeHosts(session))
  const [host] = hosts.find(([, on]) => isHealthy(on) && !isLeader(on)) ?? hosts[0] ?? []
  if (host === undefined) throw refusedError({ message: 'no host can be reached', next: 'etcd-deploy status' })
  return { host, upload: { kind: 'file', path: file, size: sizeBytes, sha256 } }
}
