import type { OperationRecord } from '#engine/operation.ts'
import { recordLocks, renewLocks, settleLocks } from '../locks/confirm.ts'
import type { LockContext } from '../locks/context.ts'
import type { LockDecision } from '../locks/decide.ts'
import type { Data } from '../restore/data.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { readRevisionRaise } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { withDecisions } from '../restore/write-record.ts'
import { isPresentData } from './choose.ts'
import type { ConfirmedRecovery } from './confirm.ts'
import type { RecoveryRequest } from './request.ts'
import { timeOfData, type SourceCandidate } from './sources.ts'
import { takeNewest } from './take-newest.ts'

/** Stops the survivors and chooses the newest data. Returns the record with that choice. */
export async function takeData(
  situation: Situation,
  { draft, search }: RecoveryRequest,
  { sources, likelyData, users, lockDecision }: ConfirmedRecovery,
  locks: LockContext,
): Promise<OperationRecord> {
  await updateOlderPki(situation)
  const { chosen, compared, ...taken } = await takeNewest(situation.session, sources, search, likelyData)
  // The locks of a chosen side stay under new leases.
  const keptLocks = await (search.side
    ? renewLocks(locks, chosen.data)
    : decideLocksOf(chosen, compared, locks, lockDecision))
  const raise = await readRevisionRaise(situation, taken.source.revision)
  return withDecisions(draft, { ...taken, ...users, ...keptLocks, raise })
}

/** The clients' locks in the newest survivor's data stay as they are. Those in older data are checked one by one. */
async function decideLocksOf(
  chosen: SourceCandidate & { data: Data },
  all: readonly SourceCandidate[],
  locks: LockContext,
  before: LockDecision | undefined,
): Promise<LockDecision['recorded']> {
  if (isPresentData(chosen, all)) return { locks: undefined, hasPatroni: undefined, vaultWaitS: undefined }
  return recordLocks(locks, await settleLocks(locks, chosen.data, timeOfData(chosen), before))
}
