import type { OperationRecord } from '#engine/operation.ts'
import { recoverName } from '../operation-names.ts'
import { buildRestoreRecord, type Choice, type Planning } from '../plan.ts'
import { namedDeadHosts } from '../restore/dead-hosts.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { warnOfCount } from '../restore/report.ts'
import type { Situation } from '../restore/situation.ts'
import { checkRecovery, nothingToRecover } from './check.ts'
import { chosenPartition } from './chosen-partition.ts'
import type { RecoverOptions } from './command.ts'
import { confirmRecovery } from './confirm.ts'
import { checkStillStopped } from './refusals.ts'
import { reportRecovery } from './report.ts'
import { recoveryRequest } from './request.ts'

/**
 * Returns the steps with which `recover` checks, confirms and reports its data. Which data is the newest is known only
 * after the survivors (the members that still have their data) have stopped.
 */
export async function newestData(situation: Planning, options: RecoverOptions): Promise<Choice> {
  const { session, observed, store, clusterId } = situation
  if (store === undefined || clusterId === undefined) throw nothingToRecover(situation, options)
  warnOfCount(session, situation.gone)
  const { args, finish, wanted } = recoveryRequest(situation, options)
  // If the cluster has split in two, the hosts on the side that `--from` selects.
  const partition = chosenPartition(situation, wanted.from)
  const record = await buildRestoreRecord(situation, { name: recoverName, finish, args: { ...args, side: partition } })
  const attempts = attemptsBefore(situation, record)
  // Hosts that an earlier attempt has declared dead may still be in `--gone`. They are ignored instead of refused.
  const givenUp = namesOf(attempts.flatMap(({ gone }) => gone)).filter(
    (name) => !namesOf(situation.gone).includes(name),
  )
  const named = namedDeadHosts(options).filter((name) => !givenUp.includes(name))
  const recovery = {
    ...situation,
    record,
    named,
    search: { ...wanted, observed, clusterId, attempts, side: partition },
  }
  return {
    record,
    named,
    check: () => checkRecovery(recovery),
    confirm: () => confirmRecovery(recovery),
    // This check runs when the old cluster is shut down, with a later reading of the hosts.
    moreProblems: (later) => checkStillStopped(later, situation.survivors),
    report: (recorded, later) => reportRecovery(situation, recorded, later),
  }
}

/**
 * The records of the unfinished restores that this run resumes (`earlier`) or replaces. Only those count that restore
 * one member (`onHost`) for the others to join, as they may have left usable data on the hosts.
 */
function attemptsBefore({ earlier }: Situation, record: OperationRecord): Restoration[] {
  const { replaced } = restorationOf(record)
  return [earlier, replaced && restorationOf(replaced)].flatMap((each) => (each?.onHost ? [each] : []))
}
