import type { OperationRecord } from '#engine/operation.ts'
import { resumeLocks } from '../locks/confirm.ts'
import type { LockContext } from '../locks/context.ts'
import { confirmDeadHosts } from './dead-hosts.ts'
import { restorationOf } from './recorded.ts'
import type { Situation } from './situation.ts'
import { rescueWrites } from './start-over.ts'
import { refuseReturnedQuorum, requireStillDead } from './still-dead.ts'
import { lockUnchangedHosts } from './unchanged-hosts.ts'
import { withDecisions } from './write-record.ts'

/**
 * Brings the record of a restore up to date whose old data is given up. The user cannot choose again, so only hosts
 * that have died since the last run need a confirmation. `named` are the hosts in `--gone`.
 */
export async function resumeRestore(
  situation: Situation,
  record: OperationRecord,
  { named, locks, logins }: { named: readonly string[]; locks: LockContext; logins: Promise<void> },
): Promise<OperationRecord> {
  const recorded = restorationOf(record)
  const lockDecision = resumeLocks(locks, recorded)
  await confirmDeadHosts(situation, named, {
    source: recorded.source?.label ?? 'the recorded data',
    finish: record.finish,
  })
  await lockUnchangedHosts(situation)
  await Promise.all([requireStillDead(situation, logins), refuseReturnedQuorum(situation)])
  return withDecisions(record, { ...lockDecision, ...(await rescueWrites(situation)) })
}
