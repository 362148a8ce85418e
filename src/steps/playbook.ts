import type { EtcdStep, EtcdStage } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'

/** The stages of a command, in their order. */
export interface Playbook {
  /** The name in the output, also for other users who are refused because of the lock. */
  name: string
  /**
   * `cluster` (default): like `up`, the run issues certificates and downloads binaries before its first change. Steps
   * find them in `desired.members`. `hosts`: the run does neither, and works without a cluster. `desired.members` is
   * empty.
   */
  about?: 'cluster' | 'hosts'
  /** Returns all reasons to refuse the run, before anything is changed. See `errorOn` and `warningOn`. */
  check?(cluster: Cluster, observed: ObservedState): Problem[]
  /** At least one. */
  stages: readonly EtcdStage[]
}

/** Returns the playbook unchanged. It only lets the editor check its types. */
export function definePlaybook(playbook: Playbook): Playbook {
  return playbook
}

/** Creates a stage that is reached once its steps need no more changes. */
export function stage(name: string, steps: readonly EtcdStep[]): EtcdStage {
  return { name, steps, reached: (desired, observed) => nextWave(steps, desired, observed).length === 0 }
}
