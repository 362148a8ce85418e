import { setTimeout as sleep } from 'node:timers/promises'

import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { playbookProbe } from '#observe/probe/answers.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { runs } from '#steps/stop.ts'
import { busyProbe, waitsForBusy } from './busy.ts'

/**
 * Reads the hosts once they are idle, and gives running members some time to become healthy. A defragmentation outlives
 * an interrupted run, and until its end the checks would take the member for a broken one.
 */
export async function observeSettled(session: Session): Promise<ObservedState> {
  for (let readingsLeft = 8; ; readingsLeft--) {
    const observed = await observeHosts(session, [(cluster) => playbookProbe(busyProbe(cluster))])
    const waits = waitsForBusy(session.cluster, observed)
    const isSettled =
      waits.length === 0 && reachedHosts(observed).every(([, hostState]) => isHealthy(hostState) || !runs(hostState))
    if (isSettled || readingsLeft === 0) return observed
    if (waits.length === 0) await sleep(1000, undefined, { signal: session.signal })
    else {
      const [failure] = await withLocks(session, (locked) => applyWave(locked, waits, 0))
      if (failure !== undefined) throw failure
    }
  }
}
