import { DeployError } from '#base/errors.ts'
import type { Change, Stage, Step } from './playbook.ts'

/** Changes that are applied together. A change that takes a member down is always alone. */
export type Wave<S> = Change<S>[]

/**
 * Returns the next wave of a stage, which is empty if nothing differs. Each step compares one subject, such as
 * certificates, between the desired state `W` and the observed state `S`, and returns the needed changes. Changes that
 * take no member down are combined, so that each host needs only one SSH command: each step is planned on the predicted
 * result of the earlier ones.
 */
export function nextWave<W, S>(steps: readonly Step<W, S>[], desired: W, observed: S): Wave<S> {
  const wave: Wave<S> = []
  let predicted = observed
  for (const [index, step] of steps.entries()) {
    const changes = step.next(desired, predicted)
    if (changes.length === 0) continue
    const single = changes.find(({ takesDown, isAlone }) => takesDown !== undefined || isAlone === true)
    // A change that takes a member down, or could harm one, runs alone, after the changes that were collected so far.
    if (single !== undefined) return wave.length === 0 ? [single] : wave
    // A barrier step starts only once all earlier changes have succeeded on all hosts, so it begins a new wave.
    if (step.barrier === true && wave.length > 0) return wave
    wave.push(...changes)
    predicted = changes.reduce((state, change) => change.predict(state), predicted)
    if (step.barrier !== true) continue
    // Later steps join the wave of a barrier step only if all changes of their next wave are optional.
    const rest = nextWave(steps.slice(index + 1), desired, predicted)
    return rest.every(({ optional }) => optional !== undefined) ? [...wave, ...rest] : wave
  }
  return wave
}

/** Returns all waves of a stage, each planned on the predicted result of the earlier ones. `plan` prints them. */
export function allWaves<W, S>(stage: Pick<Stage<W, S>, 'steps' | 'desired'>, desired: W, observed: S): Wave<S>[] {
  const waves: Wave<S>[] = []
  let predicted = observed
  for (;;) {
    const atStage = stage.desired?.(desired, predicted) ?? desired
    const wave = nextWave(stage.steps, atStage, predicted)
    if (wave.length === 0) return waves
    if (waves.length >= maxWaves)
      throw new DeployError({
        message: `${wave[0]?.what} on ${wave[0]?.host} is planned again and again`,
        next: 'correct its `predict`: it must return a state in which the step needs no change',
      })
    waves.push(wave)
    predicted = wave.reduce((state, change) => change.predict(state), predicted)
  }
}

/** Limits the changes of the steps to the nodes that `--on` selects. The steps still see all hosts. */
export function narrow<W, S>(
  steps: readonly Step<W, S>[],
  selectedNodes: ReadonlySet<string> | undefined,
): readonly Step<W, S>[] {
  if (selectedNodes === undefined) return steps
  return steps.map((step) => ({
    ...step,
    next: (desired: W, observed: S) => step.next(desired, observed).filter((change) => selectedNodes.has(change.host)),
  }))
}

/**
 * Returns the index of the stage at which a run resumes: the one after the last stage that is reached. Earlier stages
 * may no longer look reached, but must not run again.
 */
export function stageAt<W, S>(stages: readonly Stage<W, S>[], desired: W, observed: S): number {
  return stages.findLastIndex((stage) => stage.reached(desired, observed)) + 1
}

/** More waves than any cluster needs. Beyond this number, a prediction must be wrong. */
const maxWaves = 200
