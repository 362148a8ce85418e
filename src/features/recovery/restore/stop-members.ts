import { combineErrors, type DeployError } from '#base/errors.ts'
import type { EtcdChange } from '#desired/state.ts'
import { allWaves } from '#engine/plan.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { stopAll } from '#steps/stop.ts'

/** Stops all members, so that their databases can be copied. The caller holds the locks. */
export async function stopMembers(session: Session, observed: ObservedState, firstWave = 1): Promise<void> {
  for (const [index, wave] of allWaves({ steps: [stopAll] }, { cluster: session.cluster }, observed).entries())
    throwAll(await changeHosts(session, wave, firstWave + index))
}

/** Applies a wave, and counts its hosts as changed. Returns the failures. */
export async function changeHosts(session: Session, wave: EtcdChange[], number: number): Promise<DeployError[]> {
  if (wave.length === 0) return []
  for (const { host } of wave) session.changed.add(host)
  return applyWave(session, wave, number)
}

export function throwAll(failures: readonly DeployError[]): void {
  if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
}
