import type { Answer } from './answer.ts'
import type { World } from './model/world.ts'
import { runCommand, type Run } from './run-command.ts'
import type { Setting } from './scenarios.ts'
import { hasSecondEvent, runWithEvent } from './second-events.ts'
import { indexOf, isCommand, isFault, perform, takeStep, withOptions, type Interruption } from './steps.ts'

/** Takes the steps of a trace. Prints `status` wherever the user would read it, and the output of each command. */
export async function replay(setting: Setting, trace: readonly string[]): Promise<void> {
  let world = setting.before
  for (const [stepIndex, step] of trace.entries()) {
    console.log(`\n$ ${step}`)
    const [command = '', cut] = step.split(' @')
    let readsStatus = step !== 'status'
    if (cut !== undefined) {
      const cuts: Interruption[] = []
      await perform(setting, world, command, cuts)
      for (const [index, { after }] of cuts.slice(0, indexOf(cuts, cut) + 1).entries())
        console.log(`  @${index + 1} ${after}`)
    } else if (hasSecondEvent(step)) await printOverlap(setting, world, step)
    else if (isWholeCommand(step)) readsStatus &&= (await print(world, step)) === 0
    world = await takeStep(setting, world, step)
    if (!readsStatus || isFault(trace[stepIndex + 1] ?? '')) continue
    console.log('\n$ status')
    await print(world, 'status')
  }
}

/** Returns the answer of each command that is not cut. */
export async function answersOf(setting: Setting, trace: readonly string[]): Promise<(Answer | undefined)[]> {
  let world = setting.before
  const answers: (Answer | undefined)[] = []
  for (const step of trace) {
    const outcome = isWholeCommand(step) ? await perform(setting, world, step) : undefined
    world = outcome?.world ?? (await takeStep(setting, world, step))
    answers.push(outcome?.answer)
  }
  return answers
}

function isWholeCommand(step: string): boolean {
  return isCommand(step) && !step.includes(' @') && !hasSecondEvent(step)
}

/** The exploration reads JSON, so this runs the command once more for its text. */
async function print(world: World, command: string): Promise<number> {
  return printRun(await runCommand(world, withOptions(command, '--yes')))
}

async function printOverlap(setting: Setting, world: World, step: string): Promise<void> {
  const moments: string[] = []
  const { first, second, harms } = await runWithEvent(setting, world, step, [], ({ before }) => moments.push(before))
  for (const [index, moment] of moments.entries()) console.log(`  +${index + 1} before ${moment}`)
  printRun({ ...first, harms })
  if (second === undefined) return
  console.log('\nthe second run:')
  printRun({ ...second, harms: [] })
}

function printRun({ output, exitCode, harms }: Run): number {
  console.log(output.replaceAll(/^[\d-]+T[\d:]+Z |^.*could not check .*: the model has no ports.*\n/gm, '').trimEnd())
  console.log([`exit code ${exitCode}`, ...harms].join('; '))
  return exitCode
}
