import { layoutOf } from '#deployed/layout.ts'
import { refuse } from '#engine/refuse.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkUnfinished, recordedOperation } from '#preflight/unfinished.ts'
import type { Session } from '#session/session.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { namedGone } from '../restore/gone.ts'
import { restorationOf } from '../restore/recorded.ts'
import type { BeforeRestore } from '../restore/run.ts'
import type { RecoverOptions } from './command.ts'

/**
 * A restore through one member cannot be resumed if its cluster has served, and has lost its quorum. That cluster is
 * recovered like any other. Returns true after such a restore, which may be an earlier `recover`.
 */
export async function isAfterLostRestore(
  session: Session,
  options: RecoverOptions,
  { observed, own }: BeforeRestore,
  store: PkiStore | undefined,
): Promise<boolean> {
  const { cluster, state } = session
  const record = own ?? (await recordedOperation(state, observed))
  if (record === undefined || restorationOf(record).onHost === undefined) return false
  const recorded = restorationOf(record)
  const lost = await lostUnlessQuorumCanReturn(session, recorded, store, observed)
  if (lost.length === 0) {
    if (own === undefined) refuse(session, checkUnfinished(record, undefined, observed))
    return false
  }
  // A user who only repeats the interrupted command must not get its data a second time: that could drop writes.
  const isConfirmed = lost.every((name) => reached(observed, name) !== undefined || namedGone(options).includes(name))
  const mayHaveWrites = reachedHosts(observed).some(
    ([name, on]) => !lost.includes(name) && on.files.has(layoutOf(cluster).wasReady),
  )
  const isRepeated = recorded.from !== undefined && options.from === recorded.from && mayHaveWrites
  if (own !== undefined && (!isConfirmed || isRepeated)) refuse(session, checkNoneLost(lost, observed))
  return true
}
