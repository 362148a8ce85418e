import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

import type { PlanJson } from '#features/cluster/plan-text.ts'
import type { Inventory } from '#inventory/define.ts'
import { misuse } from '../docs/parse-call.ts'
import { countEvents } from '../instruments/kill-events.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { eventsOf, eventText, problemsOf, stoppedMembers } from '../integration/support/run-events.ts'
import type { NodeName } from '../lab/hosts.ts'
import { answerOf, lineOf, remedyFor, type Remedy, type Situation } from './advice.ts'
import { openings, outputProblems } from './checks.ts'
import { commandOf, kindOf, withFlag } from './commands.ts'
import type { Controller } from './controller.ts'
import { failIfAny, membersOf, unplannedRestarts, type Model, type Restore, type Secrets } from './model.ts'
import { picked, type Step, type Success } from './step.ts'
import { strike } from './strike.ts'
import type { World } from './world.ts'

type Edit = (inventory: Inventory) => unknown

export interface Goal {
  /** The edit that the user makes first, in the file that the controller has. */
  edit?: Edit
  /** The edit that the command makes. */
  result?: Edit
  env?: Record<string, string>
  /** No colleague can take over, because the command works on the files of this controller. */
  isLocal?: true
  /** After its operation has ended, the command would begin another one. */
  isOnce?: true
  /** The command prints no events, so its fault comes after some time. */
  isSilent?: true
}

/** Advice must lead out within this number of failed runs. */
const mostFailures = 7

/** One step: runs the commands of a move, each until it has succeeded, as a user does who follows the advice. */
export class Turn {
  readonly world: World
  readonly model: Model
  readonly step: Step
  readonly number: number
  readonly successes: Success[] = []
  controller: Controller
  restore: Restore | undefined
  wasHit = false
  /** The inventories that lack no decision: before and after the edit of the present command. */
  #current: Inventory[] = []

  constructor(world: World, step: Step, number: number) {
    this.world = world
    this.model = world.model
    this.step = step
    this.number = number
    this.controller = world.controllers[step.by]
  }

  pick<T>(values: readonly T[]): T {
    return picked(values, this.step.pick)
  }

  get member(): NodeName {
    return this.pick(membersOf(this.model))
  }

  /** Unlike the colleague of the step, this is never the present controller. */
  get otherController(): Controller {
    return this.pick(Object.values(this.world.controllers).filter((each) => each !== this.controller))
  }

  handOver(): void {
    this.controller = this.world.controllers[this.step.colleague]
  }

  getSecrets(): void {
    this.controller.secrets = { ...this.model.secrets }
  }

  /** Returns the last run. */
  async reach(args: string[], goal: Goal = {}): Promise<Run> {
    const { model } = this
    let repository = edited(model.inventory, goal.edit)
    const result = edited(repository, goal.result)
    this.#current = [repository, result]
    const pending = [args]
    const followed = [] as string[][]
    const wasHitBefore = this.wasHit
    for (let failures = 0; ;) {
      const [call = args, isGoal, wasHit] = [pending.at(-1), pending.length === 1, this.wasHit]
      if (isGoal) this.#edit(goal.edit)
      const run = await this.#runChecked(call, goal, isGoal)
      if (isDeepStrictEqual(this.controller.inventory(), result)) repository = result
      const answer = answerOf(run, model)
      const hasEnded = goal.isOnce && call[0] !== 'member' && eventsOf(run, 'record-removed').length > 0
      if (hasEnded || (answer.isDone && isGoal)) {
        model.inventory = result
        const isAfterFault = this.wasHit && !wasHitBefore
        if (answer.isDone) this.successes.push({ move: this.step.move, command: commandOf(args), isAfterFault })
        return run
      }
      if (answer.isDone) pending.pop()
      else if (this.wasHit && !wasHit) {
        failures = 0
        if (goal.isLocal !== true) this.handOver()
      } else {
        failIfAny([++failures > mostFailures && `no advice leads to ${args.join(' ')}: ${answer.text}`])
        const situation = this.#situation(pending, followed)
        const remedy = remedyFor(answer, situation) ?? (await this.#askStatus(call, situation))
        if (typeof remedy === 'string') console.log(`      ${remedy}`)
        if (remedy === 'get the secrets') this.getSecrets()
        else if (remedy === 'pull the inventory') this.controller.write(repository)
        else if (remedy === 'answer yes') pending.splice(-1, 1, withFlag(call, '--yes'))
        else if (remedy !== undefined) for (const list of [pending, followed]) list.push(remedy)
        else if (isGoal) await sleep(failures * 3000)
        else pending.pop()
      }
    }
  }

  #edit(edit: Edit | undefined): void {
    const inventory = this.controller.inventory()
    if (inventory !== undefined && !isDeepStrictEqual(inventory, edited(inventory, edit)))
      this.controller.write(edited(inventory, edit))
  }

  #hasOldInventory(): boolean {
    const inventory = this.controller.inventory()
    return !this.#current.some((each) => isDeepStrictEqual(each, inventory))
  }

  #situation(pending: string[][], followed: string[][]): Situation {
    const names = Object.keys(this.model.secrets) as (keyof Secrets)[]
    const wrongSecrets = names.filter((name) => this.controller.secrets[name] !== this.model.secrets[name])
    return { pending, followed, wrongSecrets, hasOldInventory: this.#hasOldInventory() }
  }

  async #askStatus(failed: string[], situation: Situation): Promise<Remedy | undefined> {
    if (failed[0] === 'status' || this.controller.inventory() === undefined) return undefined
    return remedyFor(answerOf(await this.run(['status', '--json']), this.model), situation)
  }

  async #runChecked(call: string[], { env = {}, isSilent }: Goal, isGoal: boolean): Promise<Run> {
    const { fault } = this.step
    // With an old file, `--yes` would agree to undo the changes of colleagues.
    const agrees = kindOf(call) !== 'changes' || !this.#hasOldInventory()
    const hasJson = (await misuse(withFlag(call, '--json'))) === undefined
    const args = [...(agrees ? ['--yes'] : []), ...(hasJson ? ['--json'] : [])].reduce(withFlag, call)
    const start = (options: Partial<RunOptions>): Promise<Run> => this.run(args, { ...options, env })
    let run: Run
    if (isGoal && !this.wasHit && fault?.command === commandOf(call)) {
      const aimed = { ...fault, host: this.member, hasEvents: hasJson && isSilent !== true }
      ;({ run, wasHit: this.wasHit } = await strike(this.world, aimed, start))
    } else {
      const isPlanned = call[0] === 'up' && agrees && this.number > 0
      const plan = isPlanned ? lineOf<PlanJson>(await this.run(['plan', '--json'], { env }), 'plan') : undefined
      run = await start({})
      const planned = plan?.waves.flat().flatMap(({ takesDown }) => takesDown ?? [])
      const unplanned = isPlanned ? unplannedRestarts(planned ?? [], stoppedMembers(run)) : []
      failIfAny(unplanned.map((name) => `plan has not predicted the restart of ${name}`))
    }
    if (kindOf(call) !== 'reads' && this.number > 0) failIfAny(await openings(this.world))
    return run
  }

  /** Runs a command once, and follows no advice. */
  async run(args: string[], options: Partial<RunOptions> = {}): Promise<Run> {
    const { controller } = this
    const run = await controller.run(args, options)
    const codes = new Set(problemsOf(run).map(({ code }) => code))
    const ending = `${[run.code ?? run.signal, ...codes].join(' ')} (${run.seconds.toFixed(0)} s, ${countEvents(run.events)} events)`
    const line = `${controller.name}: ${args.filter((word) => word !== '--json').join(' ')} → ${ending}`
    console.log(`    ${line}`)
    appendFileSync(join(this.world.folder, `step-${this.number}.log`), `### ${line}\n${eventText(run)}\n`)
    failIfAny(outputProblems(run))
    return run
  }
}

function edited(inventory: Inventory, edit: Edit | undefined): Inventory {
  const copy = structuredClone(inventory)
  edit?.(copy)
  return copy
}
