import type { EtcdChange } from '../../../desired/state.ts'
import { apply } from '../../../engine/apply.ts'
import { allWaves } from '../../../engine/plan.ts'
import { combineErrors, type DeployError } from '../../../base/errors.ts'
import type { ObservedState } from '../../../observe/state.ts'
import { stopAll } from '../../../steps/stop.ts'
import { contextOf, type Session } from '../../../session/session.ts'

/** Stops all members, so that their databases can be copied. The caller holds the locks. */
export async function stopMembers(session: Session, observed: ObservedState, firstWave = 1): Promise<void> {
  const desired = { cluster: session.cluster, formation: { kind: 'bootstrap', token: '' } as const, members: new Map() }
  for (const [index, wave] of allWaves({ steps: [stopAll] }, desired, observed).entries())
    throwAll(await applyWave(session, wave, firstWave + index))
}

/** Returns the failures. */
export async function applyWave(session: Session, wave: EtcdChange[], number: number): Promise<DeployError[]> {
  if (wave.length === 0) return []
  for (const { host } of wave) session.changed.add(host)
  return (await apply({ ...contextOf(session), probes: () => [] }, wave, number)).failures
}

export function throwAll(failures: readonly DeployError[]): void {
  if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
}
