import { exitCode, type ExitCode } from '#base/errors.ts'
import { withSession, type Session } from '#session/session.ts'
import { keepingLocks } from '#session/with-locks.ts'
import { lockContext } from '../locks/context.ts'
import { recoverName } from '../operation-names.ts'
import { buildNewData } from '../prepare/ahead.ts'
import { abortRestore } from '../restore/abort.ts'
import { readDeadMembers } from '../restore/observe.ts'
import { namedDeadHosts } from '../restore/options.ts'
import { resumeRestore } from '../restore/resume.ts'
import { requireStillDead } from '../restore/still-dead.ts'
import { warnOfStoppedAndThrow } from '../restore/stop-members.ts'
import { swapAndStart } from '../restore/swap.ts'
import { lockUnchangedHosts } from '../restore/unchanged-hosts.ts'
import { writeRestoreRecord } from '../restore/write-record.ts'
import { refuseRecovery } from './check.ts'
import { confirmRecovery } from './confirm.ts'
import { awaitSlowLogins, observeLostCluster } from './observe.ts'
import { reportRecovery } from './report.ts'
import { recoveryRequest, type RecoverOptions } from './request.ts'
import { takeData } from './take-data.ts'

/**
 * Replaces a cluster that has lost its quorum with a new one, which is restored from the newest data. etcd's
 * `--force-new-cluster` is not used: it keeps the cluster ID, and some releases drop applied entries with it (etcd
 * issue 14009).
 */
export function recover(options: RecoverOptions): Promise<ExitCode> {
  if (options.abort === true)
    return withSession({ command: recoverName }, options, (session) => abortRestore(session, recoverName))
  // At a terminal, ask after 5 s whether the silent hosts are dead, instead of waiting for their full time-out.
  const isImpatient = namedDeadHosts(options).length === 0 && process.stdin.isTTY
  return withSession(
    { command: recoverName, dead: (local) => readDeadMembers(local, options), isImpatient },
    options,
    (session, reconnect, connected) =>
      keepingLocks(session, () =>
        recoverCluster(session, isImpatient ? awaitSlowLogins(session, connected, reconnect) : connected, options),
      ),
  )
}

/** `logins` resolves when the first login to each host has ended, also to those in `--gone`. */
async function recoverCluster(session: Session, logins: Promise<void>, options: RecoverOptions): Promise<ExitCode> {
  // Find out which hosts are dead and which still have data. Refuse if the old cluster can be repaired.
  const situation = await observeLostCluster(session, logins, options)
  const request = await recoveryRequest(situation, options)
  const locks = lockContext(situation, options)
  await refuseRecovery(situation, request)

  // If an interrupted run has given up the old data, only the last steps remain.
  if (situation.settled !== undefined) {
    const resumed = await resumeRestore(situation, request.draft, { named: request.named, locks, logins })
    const record = await writeRestoreRecord(situation, resumed)
    await reportRecovery(situation, record, await swapAndStart(situation, record, { locks }, options))
    return exitCode.done
  }

  // Show the sources and the loss, and ask. No member is stopped before the last answer.
  const confirmed = await confirmRecovery(situation, request, locks)
  await lockUnchangedHosts(situation)
  // The chosen side of a split cluster may serve clients, so it must not stop in vain.
  if (request.search.side !== undefined) await requireStillDead(situation, logins)

  // Stop the survivors, choose the newest data, and build the new data beside the old, which stays untouched.
  const chosen = await takeData(situation, request, confirmed, locks).catch(warnOfStoppedAndThrow(session))
  const { decided, prepared } = await buildNewData(situation, chosen, { locks }).catch(warnOfStoppedAndThrow(session))
  await requireStillDead(situation, logins).catch(warnOfStoppedAndThrow(session))

  // Write the record. From here on, a rerun finishes the recovery.
  const record = await writeRestoreRecord(situation, decided)

  // Give up the old data, move the new data into its place, and start the members.
  const observed = await swapAndStart(situation, record, { prepared, locks }, options)
  await reportRecovery(situation, record, observed)
  return exitCode.done
}
