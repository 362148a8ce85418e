import { rmSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import type { SnapshotFlags } from '#session/operation/snapshot-before.ts'
import { lockFactsOnceSettled, recordLocks, refuseRiskyLocks, settleLocks } from '../locks/confirm.ts'
import type { LockContext } from '../locks/context.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { noteUploads, removeUploads, uploadToFirstHost } from '../on-hosts/upload.ts'
import { locationOfData } from '../restore/data.ts'
import { confirmDeadHosts } from '../restore/dead-hosts.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { namedDeadHosts, type RestoreOptions } from '../restore/options.ts'
import { restorationOf } from '../restore/recorded.ts'
import { readRevisionRaise } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { testFile } from '../restore/test-file.ts'
import { lockUnchangedHosts } from '../restore/unchanged-hosts.ts'
import { withDecisions } from '../restore/write-record.ts'
import { announceUsers } from '../users/announce.ts'
import type { ChosenSource } from './choose.ts'
import { decideRestore, type RestoreDecision, type RestoreFacts } from './decide.ts'
import { keepPresent, savePresent, servingDatabases } from './present-data.ts'
import { askToReplace } from './question.ts'
import { onController, type RestoreSource } from './source.ts'

/**
 * Shows what the restore will do, and asks if it ends a cluster. Returns the record with all decisions. After that
 * question, this run holds the locks of the hosts.
 */
export async function confirmRestore(
  situation: Situation,
  { source, draft }: ChosenSource,
  locks: LockContext,
  options: RestoreOptions,
): Promise<OperationRecord> {
  const { session } = situation
  const { snapshot } = source
  const file = onController(source)
  const time = source.kind === 'file' ? file && savedTime(file) : source.time
  const replaces = situation.clusterId !== undefined
  await confirmDeadHosts(situation, namedDeadHosts(options), {
    source: source.description ?? source.from,
    finish: draft.finish,
  })
  const users = await announceUsers(situation, restorationOf(draft), locationOfData(snapshot))
  // A file that the controller cannot read is most likely damaged. Test it first, which gives a clearer error than the
  // attempt to read the clients' locks in it.
  if (replaces && file !== undefined && !isDatabaseReadable(file)) await testFile(session, file)
  const decision = decideRestore({
    ...(await readRestoreFacts(situation, source, options)),
    locks: await lockFactsOnceSettled(locks, snapshot, time),
  })
  refuseRiskyLocks(locks, decision.locks)

  // A large file is uploaded before the question, because it is tested on its host.
  const uploaded = file && staysOnHosts(session.cluster, file) ? await uploadToFirstHost(session, file) : undefined
  try {
    const copy = replaces ? await testAndAsk(situation, draft, decision, uploaded) : undefined
    // Clients' locks (keys with a short lease) may have changed hands during the question, so check them again.
    const lockDecision = replaces ? await settleLocks(locks, snapshot, time, decision.locks) : decision.locks
    return withDecisions(draft, {
      ...users,
      ...recordLocks(locks, lockDecision),
      onHost: 'onHost' in snapshot ? snapshot.onHost : uploaded,
      copy,
      raise: await readRevisionRaise(situation, snapshot.revision ?? 0),
    })
  } catch (error) {
    if (uploaded !== undefined) await withdrawUpload(situation)
    throw error
  }
}

/** Tests the file, saves the present data, and asks. Returns the database to download after the restore, if any. */
async function testAndAsk(
  situation: Situation,
  draft: OperationRecord,
  decision: RestoreDecision,
  uploaded: HostFile | undefined,
): Promise<Copy | undefined> {
  const { session } = situation
  const file = onController(decision.source)
  if (file !== undefined && isDatabaseReadable(file) && decision.source.kind !== 'backup')
    await testFile(session, file, uploaded)
  warnOfReplaced(session, draft)
  const saved = decision.present.how === 'snapshot' ? await savePresent(session) : undefined
  try {
    await askToReplace(situation, decision, saved)
    await lockUnchangedHosts(situation)
  } catch (error) {
    if (saved !== undefined) rmSync(saved)
    throw error
  }
  const copy = await keepPresent(situation, decision, saved)
  await updateOlderPki(situation)
  return copy
}

/** Removes the upload, unless another run holds the locks or has changed the hosts: that run may need the file. */
async function withdrawUpload(situation: Situation): Promise<void> {
  const { session } = situation
  if (session.signal.aborted) return noteUploads(session)
  try {
    await lockUnchangedHosts(situation)
  } catch (error) {
    if (error instanceof DeployError) return noteUploads(session)
    throw error
  }
  await removeUploads(session)
}

async function readRestoreFacts(
  situation: Situation,
  source: RestoreSource,
  flags: SnapshotFlags,
): Promise<Omit<RestoreFacts, 'locks'>> {
  const { session, observed, survivors, earlier } = situation
  const { cluster } = session
  return {
    cluster,
    observed,
    survivors,
    source,
    flags,
    databases: await servingDatabases(situation),
    hasDeletedData: checkLostFiles(cluster, observed).length > 0,
    earlierCopy: earlier?.copy,
  }
}
