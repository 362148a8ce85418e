import type { OperationRecord } from '#engine/operation.ts'
import { recoverName } from '../operation-names.ts'
import { recordOf, type Choice, type Planning } from '../plan.ts'
import { namedGone } from '../restore/gone.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { warnOfCount } from '../restore/report.ts'
import type { Situation } from '../restore/situation.ts'
import { checkRecovery, nothingToRecover } from './check.ts'
import { chosenSide } from './chosen-side.ts'
import type { RecoverOptions } from './command.ts'
import { confirmRecovery } from './confirm.ts'
import { checkStillStopped } from './refusals.ts'
import { reportRecovery } from './report.ts'
import { requestOf } from './request.ts'

/** The choice of `recover`. Which data is the newest is known only after the survivors have stopped. */
export async function newestData(situation: Planning, options: RecoverOptions): Promise<Choice> {
  const { session, observed, store, clusterId } = situation
  if (store === undefined || clusterId === undefined) throw nothingToRecover(situation, options)
  warnOfCount(session, situation.gone)
  const { args, finish, wanted } = requestOf(situation, options)
  const side = chosenSide(situation, wanted.from)
  const record = await recordOf(situation, { name: recoverName, finish, args: { ...args, side } })
  const attempts = attemptsBefore(situation, record)
  // The hosts that an ended attempt has given up may still be on the command line.
  const givenUp = namesOf(attempts.flatMap(({ gone }) => gone)).filter(
    (name) => !namesOf(situation.gone).includes(name),
  )
  const named = namedGone(options).filter((name) => !givenUp.includes(name))
  const recovery = { ...situation, record, named, search: { ...wanted, observed, clusterId, attempts, side } }
  return {
    record,
    named,
    check: () => checkRecovery(recovery),
    confirm: () => confirmRecovery(recovery),
    moreProblems: (later) => checkStillStopped(later, situation.survivors),
    report: (recorded, later) => reportRecovery(situation, recorded, later),
  }
}

/** The unfinished restores through one member that this run resumes or replaces. */
function attemptsBefore({ earlier }: Situation, record: OperationRecord): Restoration[] {
  const { replaced } = restorationOf(record)
  return [earlier, replaced && restorationOf(replaced)].flatMap((each) => (each?.onHost ? [each] : []))
}
