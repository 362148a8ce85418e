import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { testRestore } from '#features/backups/api.ts'
import {
  chooseData,
  fetchBackup,
  isLarge,
  localData,
  pathOf,
  proveJournal,
  testPath,
  type BackupJson,
} from '#features/past/api.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession, type Session } from '#session/session.ts'
import { describeBackup } from '../on-hosts/judge-backup.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { withUpload } from '../restore/test-file.ts'
import { withGiven, type Given, type GivenOptions, type Source } from './source.ts'

export type SnapshotTestOptions = CommonOptions & GivenOptions

/** Tests whether a snapshot can be restored, without touching the cluster. It makes the same checks as a restore. */
export function snapshotTest(word: string | undefined, options: SnapshotTestOptions): Promise<ExitCode> {
  return toExitCode(options, () =>
    withGiven(word, options, ({ file, ...given }) =>
      withSession({ command: 'snapshot test' }, options, async (session) => {
        const observed = await observeHosts(session)
        if (file === undefined) await testBackup(session, observed, given, options)
        else await testGiven(session, await file(session))
        warnOfV2Keys(session, observed)
        return exitCode.done
      }),
    ),
  )
}

async function testGiven(
  session: Session,
  { from, snapshot }: Pick<Source<SnapshotToRestore>, 'from' | 'snapshot'>,
): Promise<void> {
  refuse(session, await checkRestore(session, { ...snapshot, file: from }, 'test'))
  session.emit({ type: 'note', message: await withUpload(session, snapshot, (tested) => testRestore(session, tested)) })
}

async function testBackup(
  session: Session,
  observed: ObservedState,
  { copies, moment, name: named }: Given,
  { clusterId, journal = true }: GivenOptions,
): Promise<void> {
  const presentId = reachedHosts(observed).flatMap(([, { formed }]) => formed?.clusterId ?? [])[0]
  const point = await chooseData(session, { copies, name: named, moment, clusterId, presentId, journal })
  const { backup } = point
  const { name, host, suspect } = backup
  // Only this test is recorded as one of the backup.
  if (copies === undefined && (moment === undefined || point.replay === undefined))
    session.emit({ type: 'note', message: await (isLarge(backup) ? testOnHost : testWithCopy)(session, backup) })
  if (copies !== undefined || point.replay !== undefined) {
    const file = testPath(session)
    try {
      const snapshot = await localData(session, point, file)
      if (snapshot !== undefined) await testGiven(session, { from: name, snapshot })
    } finally {
      rmSync(file, { force: true })
    }
  }
  if (journal && (named === undefined || moment !== undefined)) await proveJournal(session, point)
  if (suspect !== null)
    throw new DeployError({
      host,
      message: `${name} can be restored, but may have damaged data: ${suspect}`,
      next: `use another backup: ${suggest`backup list`}`,
    })
}

/** The test compares the keys with the hash that the job has recorded. */
async function testOnHost(session: Session, backup: BackupJson): Promise<string> {
  const data = await describeBackup(session, backup)
  refuse(session, await checkRestore(session, data, 'test'))
  return testRestore(session, data.onHost)
}

/** The controller reads the release, the authentication and the hash from a copy, which is deleted afterwards. */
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
