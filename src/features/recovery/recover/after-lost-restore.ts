import { layoutOf } from '#deployed/layout.ts'
import { refuse } from '#engine/refuse.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkUnfinished, recordedOperation } from '#preflight/unfinished.ts'
import type { Session } from '#session/session.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import type { Observation } from '../restore/observe.ts'
import { namedDeadHosts } from '../restore/options.ts'
import { restorationOf } from '../restore/recorded.ts'
import type { RecoverOptions } from './request.ts'

/**
 * Whether an unfinished restore, or an earlier `recover`, has left a new cluster that has served, and then lost its
 * quorum before all members had joined. Such a restore cannot be resumed: its cluster is recovered like any other.
 */
export async function isAfterLostRestore(
  session: Session,
  options: RecoverOptions,
  { observed, resumedRecord }: Observation,
  store: PkiStore | undefined,
): Promise<boolean> {
  const { cluster, state } = session
  const record = resumedRecord ?? (await recordedOperation(state, observed))
  if (record === undefined || restorationOf(record).onHost === undefined) return false
  const recorded = restorationOf(record)
  const lost = await lostUnlessQuorumCanReturn(session, recorded, store, observed)
  if (lost.length === 0) {
    if (resumedRecord === undefined) refuse(session, checkUnfinished(record, undefined, observed))
    return false
  }
  // A user who only repeats the interrupted command must not get its data a second time: that could drop writes.
  const isConfirmed = lost.every(
    (name) => reached(observed, name) !== undefined || namedDeadHosts(options).includes(name),
  )
  const mayHaveWrites = reachedHosts(observed).some(
    ([name, hostState]) => !lost.includes(name) && hostState.files.has(layoutOf(cluster).wasReady),
  )
  const isRepeated = recorded.from !== undefined && options.from === recorded.from && mayHaveWrites
  if (resumedRecord !== undefined && (!isConfirmed || isRepeated)) refuse(session, checkNoneLost(lost, observed))
  return true
}
