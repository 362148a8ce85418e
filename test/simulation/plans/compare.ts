import { madeChanges, plannedChanges, planIn, type Changes } from '../../instruments/compare-plan.ts'
import { answerOf } from '../answer.ts'
import { runCommand } from '../run-command.ts'
import { isChanged, setUp } from '../steps.ts'
import type { Edit } from './edits.ts'

export interface Comparison {
  /** The exit code of `plan --detailed-exitcode`, its error codes, and whether it has changed the cluster. */
  plan: { exitCode: number; codes: string[]; message: string; hasChanged: boolean }
  planned: Changes[]
  made: Changes[]
  /** The exit codes of the plan's commands, and of another `plan --detailed-exitcode` after them. */
  exitCodes: number[]
}

/** Makes the edit, plans it, and runs the commands of that plan. */
export async function comparePlan({ edits, ...shape }: Edit): Promise<Comparison> {
  const { before } = await setUp({ ...shape, commands: [], faults: [] })
  const { text = '', mode = 0 } = before.controller.get('inventory.ts') ?? {}
  const inventory = { text: edits.reduce((edited, edit) => edit(edited), text), mode }
  const start = { ...before, controller: new Map(before.controller).set('inventory.ts', inventory) }
  const planArgs = ['plan', '--detailed-exitcode', '--json']

  let { exitCode, output, world } = await runCommand(start, planArgs)
  const { codes, message } = answerOf(exitCode, output)
  const outcome = { exitCode, codes, message, hasChanged: isChanged(start, world) }
  const plan = planIn(output)
  if (plan === undefined) return { plan: outcome, planned: [], made: [], exitCodes: [] }

  const made: Changes[] = []
  const exitCodes: number[] = []
  for (const { args } of plan.commands) {
    const withoutPause = args[0] === 'tls' ? ['--no-pause'] : []
    ;({ exitCode, output, world } = await runCommand(world, [...args, ...withoutPause, '--yes', '--json']))
    made.push(madeChanges(args, output))
    exitCodes.push(exitCode)
  }
  exitCodes.push((await runCommand(world, planArgs)).exitCode)
  return { plan: outcome, planned: plannedChanges(plan), made, exitCodes }
}
