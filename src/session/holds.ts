import { combineErrors, DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { holdsIn, holdText } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { copyHolds, endHolds } from '#steps/holds.ts'
import type { Session } from './session.ts'
import { applyWave } from './stages/apply.ts'
import { keepingLocks, withLocks } from './with-locks.ts'

/**
 * Runs `work`, which begins or ends holds, and then tells the other hosts. It also does so after a failure, as `work`
 * may have dealt with some of its members.
 */
export function changingHolds<T>(session: Session, work: () => Promise<T>): Promise<T> {
  const tellOthers = (): Promise<void> =>
    withLocks(session, async (locked) => {
      const wave = copyHolds(session.cluster, await observeHosts(locked))
      const failures = wave.length === 0 ? [] : await applyWave(locked, wave, 1)
      for (const failure of failures) failure.next.push(`to try again: the same command, or ${suggest`up`}`)
      if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts have not recorded the holds`)
    })
  return keepingLocks(session, async () => {
    const result = await work().catch(async (error: unknown) => {
      if (error instanceof DeployError && session.changed.size > 0) await tellOthers().catch(() => {})
      throw error
    })
    await tellOthers()
    return result
  })
}

/** Ends the holds on all hosts that answer, for a repair of the whole cluster. The caller holds the locks. */
export async function endHoldsForRepair(session: Session, observed: ObservedState): Promise<void> {
  const wave = endHolds.next(session, observed)
  if (wave.length === 0) return
  for (const [host, hold] of holdsIn(session.cluster, observed))
    if (wave.some((change) => change.host === host)) {
      session.changed.add(host)
      session.emit({ type: 'warning', host, message: `the repair needs this member, which was ${holdText(hold)}` })
    }
  const failures = await applyWave(session, wave, 1)
  if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
}
