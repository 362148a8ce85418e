import { DeployError } from '#base/errors.ts'
import type { Change, Stage, Step } from './playbook.ts'

/** Changes that are applied together. A change that takes a member down is always alone. */
export type Wave<S> = Change<S>[]

/**
 * Returns the next wave of a stage, which is empty if nothing differs. Steps that take no member down are combined, so
 * that each host needs only one command: each step is planned on the predicted result of the earlier ones.
 */
export function nextWave<W, S>(steps: readonly Step<W, S>[], desired: W, observed: S): Wave<S> {
  const wave: Wave<S> = []
  let predicted = observed
  for (const [index, step] of steps.entries()) {
    const changes = step.next(desired, predicted)
    if (changes.length === 0) continue
    const down = changes.find((change) => change.takesDown !== undefined)
    if (down !== undefined) return wave.length === 0 ? [down] : wave
    if (step.barrier === true && wave.length > 0) return wave
    wave.push(...changes)
    predicted = changes.reduce((state, change) => change.predict(state), predicted)
    if (step.barrier !== true) continue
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

/** `--on`: the steps still see all hosts, but change only these. */
export function narrow<W, S>(steps: readonly Step<W, S>[], on: ReadonlySet<string> | undefined): readonly Step<W, S>[] {
  if (on === undefined) return steps
  return steps.map((step) => ({
    ...step,
    next: (desired: W, observed: S) => step.next(desired, observed).filter((change) => on.has(change.host)),
  }))
}

/** Returns the stage after the last reached one. Earlier stages may no longer look reached, but must not run again. */
export function stageAt<W, S>(stages: readonly Stage<W, S>[], desired: W, observed: S): number {
  return stages.findLastIndex((stage) => stage.reached(desired, observed)) + 1
}

/** More waves than any cluster needs. Beyond this number, a prediction must be wrong. */
const maxWaves = 200
