import type { CaTarget, DesiredState } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import type { Stage, Step } from '#engine/playbook.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'

/** The stage of a CA rotation that `pki/` has recorded. `from` is the generation of the old CA. */
export function caTargetOf(store: PkiStore, from: number): CaTarget {
  if (store.next !== undefined) return store.generation === from ? 'trust both' : 'issue from the new'
  return store.generation === from ? 'trust the old' : 'trust the new'
}

export interface CaStage {
  name: string
  target: CaTarget
  steps: readonly Step<DesiredState, ObservedState>[]
  /** What the user must do before the next stage. */
  pause?: string
}

/** A stage is reached if the hosts match `pki/`, or if `pki/` is already at a later stage. */
export function caStages(stages: readonly CaStage[]): Stage<DesiredState, ObservedState, CaTarget>[] {
  const order: readonly string[] = stages.map(({ target }) => target)
  return stages.map(({ steps, ...stage }, index) => {
    const stageOf = ({ ca }: DesiredState): number => (ca === undefined ? -1 : order.indexOf(ca))
    return {
      ...stage,
      steps,
      begun: (desired) => stageOf(desired) >= index,
      reached: (desired, observed) =>
        stageOf(desired) > index || (stageOf(desired) === index && nextWave(steps, desired, observed).length === 0),
    }
  })
}
