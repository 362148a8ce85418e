import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testRestore } from '#features/backups/api.ts'
import { withRecordedSession } from '#features/history/api.ts'
import {
  chooseData,
  fetchBackup,
  isLarge,
  localData,
  pathOf,
  verifyJournal,
  testPath,
  type BackupJson,
} from '#features/past/api.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import type { Session } from '#session/session.ts'
import { describeBackup } from '../on-hosts/judge-backup.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { withUpload } from '../restore/test-file.ts'
import { withSourceArgument, type SourceArgument, type SourceOptions, type RestoreSource } from './source.ts'

export type SnapshotTestOptions = CommonOptions & SourceOptions

/**
 * Tests whether a snapshot file or a backup can be restored: makes the checks of a restore, and restores it into a
 * throwaway etcd on a host. The cluster is not touched.
 */
export function snapshotTest(source: string | undefined, options: SnapshotTestOptions): Promise<ExitCode> {
  return toExitCode(options, () =>
    withSourceArgument(source, options, ({ file, ...sourceArgs }) =>
      withRecordedSession({ command: 'snapshot test' }, options, async (session) => {
        const observed = await observeHosts(session)
        if (file === undefined) await testBackup(session, observed, sourceArgs, options)
        else await testLocalFile(session, await file(session))
        warnOfV2Keys(session, observed)
        return exitCode.done
      }),
    ),
  )
}

async function testLocalFile(
  session: Session,
  { from, snapshot }: Pick<RestoreSource<SnapshotToRestore>, 'from' | 'snapshot'>,
): Promise<void> {
  refuse(session, await checkRestore(session, { ...snapshot, file: from }, 'test'))
  session.emit({ type: 'note', message: await withUpload(session, snapshot, (tested) => testRestore(session, tested)) })
}

/**
 * Tests a backup from the hosts, or from a local directory of `copies`. The journal is the saved log of the writes
 * since a backup; `point.replay` is the part of it that leads to the requested `moment`, or to the newest state.
 */
async function testBackup(
  session: Session,
  observed: ObservedState,
  { copies, moment, name: requestedName }: SourceArgument,
  { clusterId, journal = true }: SourceOptions,
): Promise<void> {
  // `formed` is a host's marker of the bootstrapped cluster.
  const presentId = reachedHosts(observed).flatMap(([, { formed }]) => formed?.clusterId ?? [])[0]
  const point = await chooseData(session, {
    copies,
    name: requestedName,
    moment,
    clusterId,
    presentId,
    journal,
    isTest: true,
  })
  const { backup } = point
  const { name, host, suspect } = backup
  // Test the backup itself on its host. Only this test marks the backup as tested.
  if (copies === undefined && (moment === undefined || point.replay === undefined))
    session.emit({ type: 'note', message: await (isLarge(backup) ? testOnHost : testWithCopy)(session, backup) })
  // A backup from a local directory, or one with later writes replayed from the journal, is tested as a local file.
  if (copies !== undefined || point.replay !== undefined) {
    const file = testPath(session)
    try {
      const snapshot = await localData(session, point, file)
      if (snapshot !== undefined) await testLocalFile(session, { from: name, snapshot })
    } finally {
      rmSync(file, { force: true })
    }
  }
  // Check the journal too, unless the user has asked for just one named backup.
  if (journal && (requestedName === undefined || moment !== undefined)) await verifyJournal(session, point)
  if (suspect !== null)
    throw new DeployError({
      host,
      message: `${name} can be restored, but may have damaged data: ${suspect}`,
      next: `use another backup: ${suggest`backup list`}`,
    })
}

/**
 * For a large backup, which is not downloaded: its keys are compared with the hash that the backup job has recorded.
 */
async function testOnHost(session: Session, backup: BackupJson): Promise<string> {
  const data = await describeBackup(session, backup)
  refuse(session, await checkRestore(session, data, 'test'))
  return testRestore(session, data.onHost)
}

/** For a small backup: reads its release, its authentication and its hash from a temporary download. */
async function testWithCopy(session: Session, backup: BackupJson): Promise<string> {
  const { name, host } = backup
  const local = join(session.state.snapshotFolder(), `${name}.test-${randomBytes(4).toString('hex')}.db`)
  try {
    const snapshot = await snapshotToRestore(await fetchBackup(session, backup, local), {})
    refuse(session, await checkRestore(session, { ...snapshot, file: name }, 'test'))
    return await testRestore(session, { host, path: pathOf(session.cluster, backup), local })
  } finally {
    rmSync(local, { force: true })
  }
}
