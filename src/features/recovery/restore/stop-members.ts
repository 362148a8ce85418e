import { combineErrors, DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { EtcdChange } from '#desired/state.ts'
import { allWaves } from '#engine/plan.ts'
import type { NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { hostChange } from '#steps/host-change.ts'
import { stopAll } from '#steps/stop.ts'

/** Stops all members, so that their databases can be copied. The caller holds the locks. */
export async function stopMembers(session: Session, observed: ObservedState, firstWave = 1): Promise<void> {
  for (const [index, wave] of allWaves({ steps: [stopAll] }, { cluster: session.cluster }, observed).entries())
    throwAll(await changeHosts(session, wave, firstWave + index))
}

/** For a failure or Ctrl-C before the record is written: says so if this run has stopped the survivors by then. */
export function warnOfStoppedAndThrow(session: Session): (error: unknown) => never {
  return (error) => {
    // With these codes, the survivors run: they were only started to look for a leader, or have been started again.
    const areRunning =
      error instanceof DeployError && ['quorum-not-lost', 'leader-unknown', 'member-not-gone'].includes(error.code)
    const next = [`to start them without a recovery: ${suggest`up`}`]
    if (session.changed.size > 0 && !areRunning)
      session.emit({ type: 'warning', message: 'the survivors stay stopped, with their data in place', next })
    throw error
  }
}

/** Does not wait for the members, which become ready only with a quorum. */
export function startMembers(session: Session, hosts: readonly NodeName[]): Promise<void> {
  const script = { text: queueStart, args: [session.cluster.service.name] }
  const start = { what: 'start the member', why: 'it does not run', script, timeoutMs: 60_000, after: () => ({}) }
  const wave = hosts.map((name) => hostChange(name, start))
  return withLocks(session, async (locked) => throwAll(await changeHosts(locked, wave, 1)))
}

/**
 * Applies one batch of changes (a wave, with its `number` in the run), and notes its hosts as changed. Returns the
 * failures.
 */
export async function changeHosts(session: Session, wave: EtcdChange[], number: number): Promise<DeployError[]> {
  if (wave.length === 0) return []
  for (const { host } of wave) session.changed.add(host)
  return applyWave(session, wave, number)
}

export function throwAll(failures: readonly DeployError[]): void {
  if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
}

const queueStart = shellFile(import.meta.url, './queue-start.sh')
