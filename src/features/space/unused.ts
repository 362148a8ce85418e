import type { EtcdStep } from '#desired/state.ts'
import type { Emit } from '#engine/events.ts'
import { failuresSurvived } from '#etcd/quorum.ts'
import { notableBytes } from '#etcd/quota.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { voters } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { databasesOf } from './databases.ts'
import { defragStopsUnits } from './defrag-plan.ts'
import { onRunning } from './run.ts'
import { observeSettled } from './settle.ts'
import { awaitStarting, defragment, defragsIn, type Finished } from './steps.ts'

/** The members whose files are more than half free space, and by a notable amount. */
export function mostlyUnused(observed: ObservedState): NodeName[] {
  return databasesOf(observed)
    .filter(({ sizeBytes, inUseBytes = sizeBytes, quotaBytes }) => {
      const freeBytes = sizeBytes - inUseBytes
      return freeBytes > inUseBytes && freeBytes >= notableBytes(quotaBytes)
    })
    .map(({ name }) => name)
}

/** Whether all members are healthy, no alarm is active, and one member can be stopped without losing the quorum. */
export function canDefragment(cluster: Cluster, observed: ObservedState): boolean {
  const isSound = areAllHealthy(cluster, observed) && activeAlarms(observed).length === 0
  return isSound && failuresSurvived(voters(cluster, observed)) > 0
}

/** Defragments these members one at a time, for as long as `canDefragment` holds. It compacts nothing. */
export async function defragmentUnused(fullSession: Session, names: readonly NodeName[]): Promise<void> {
  const { cluster } = fullSession
  // Record the changes that are done, so that no member is defragmented twice.
  const finished: Finished[number][] = []
  const emit: Emit = (event) => {
    if (event.type === 'change-end' && event.outcome === 'done') finished.push(event)
    fullSession.emit(event)
  }
  const step: EtcdStep = {
    ...defragment(cluster, finished),
    next: (desired, observed) => {
      const harmless = names.filter((name) => !defragStopsUnits(observed).includes(name))
      return canDefragment(cluster, observed) ? defragment(cluster, finished, harmless).next(desired, observed) : []
    },
  }
  const before = await observeSettled(fullSession)
  // Restart members with the files that they have, and lock the hosts at once, as there is certainly work to do.
  const change = { scope: presentFiles, locksAtOnce: true } as const
  await onRunning(
    { session: { ...fullSession, emit }, options: {}, before, change },
    { 'members are defragmented': [awaitStarting, step] },
  )
  // The engine lists every defragmented member as restarted, for the summary. Keep only those that were really stopped.
  for (const name of names)
    if (!defragsIn(finished).some((each) => each.name === name && each.way === 'stopped'))
      fullSession.restarted.delete(name)
}
