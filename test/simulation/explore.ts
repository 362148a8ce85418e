import { flawInData } from './end-data.ts'
import { differenceOf, isHealthy, leftoverIn } from './end-state.ts'
import { isBeyondAdvice, type Finding } from './excuses.ts'
import { knownHeldNodes } from './holds.ts'
import { areAllLed, hasSoundQuorum, voters } from './model/etcd.ts'
import { blockedMachine } from './model/links.ts'
import type { World } from './model/world.ts'
import type { Setting } from './scenarios.ts'
import type { Start } from './starts.ts'
import { stateKey } from './state-key.ts'
import { isChanged, isCommand, perform, takeStep, type Outcome } from './steps.ts'
import { acceptsDowntime, choicesIn, isRestoring, localRecord, replaceableNode, wayBack, type Choice } from './user.ts'

export interface Result {
  /** The states after a cut and a fault. */
  starts: number
  commands: number
  findings: Finding[]
}

/** A state, and what the user can do there. */
interface Position {
  world: World
  id: string
  choices: Choice[]
  /** `status` finds nothing to do. */
  isEnd: boolean
}

/** The first advice must lead to a healthy cluster within this number of commands, not counting `status`. */
const maxCommands = 6

/** Follows the advice from the states of one scenario, and collects what goes wrong. */
export class Exploration {
  readonly #setting: Setting
  readonly #outcomes = new Map<string, Outcome>()
  readonly #keys = new WeakMap<World, string>()
  readonly #visited = new Set<string>()
  readonly #findings = new Map<string, Finding>()
  /** The end of an undisturbed run. */
  readonly #expected: World

  constructor(setting: Setting, expected: World) {
    this.#setting = setting
    this.#expected = expected
  }

  /** `detours`: how often in one trace the user may take another advice than the first. */
  async run(starts: readonly Start[], detours: number): Promise<Result> {
    // Breadth first, so that each finding has a short trace.
    const queue: { position: Position; trace: string[]; detours: number }[] = []
    await this.#checkRefusal()
    for (const start of starts) {
      for (const harm of start.harms ?? [])
        this.#report('Safe', `${this.#setting.scenario.commands[0]} ${harm}`, start.trace)
      const { world, trace } = await this.#attempt(start)
      const position = await this.#readStatus(world, trace)
      queue.push({ position, trace, detours: start.attempt ? 0 : detours })
      const command = wayBack(world)
      if (command === undefined) continue
      const cancelled = await this.#follow(position, { command, mustWork: true }, trace)
      queue.push({ position: cancelled, trace: [...trace, command], detours: 0 })
    }
    for (const { position, trace, detours: detoursLeft } of queue) {
      if (this.#visited.has(`${position.id} ${detoursLeft}`)) continue
      this.#visited.add(`${position.id} ${detoursLeft}`)
      if (position.isEnd) await this.#checkEnd(position.world, trace)
      const isLive = await this.#checkLive(position, trace)
      for (const [index, choice] of position.choices.entries()) {
        if (index === 0 ? !isLive : detoursLeft === 0) continue
        const next = await this.#follow(position, choice, trace)
        queue.push({
          position: next,
          trace: [...trace, choice.command],
          detours: index === 0 ? detoursLeft : detoursLeft - 1,
        })
      }
    }
    return { starts: starts.length, commands: this.#outcomes.size, findings: [...this.#findings.values()] }
  }

  async #checkRefusal(): Promise<void> {
    const { scenario, before } = this.#setting
    const { refused, commands } = scenario
    if (refused === undefined) return
    const { answer, world } = await this.#perform(before, refused, [refused])
    if (choicesIn(world, answer.advice)[0]?.command !== commands[0])
      this.#report('Live', `${refused} does not name ${commands[0]}: ${answer.message}`, [refused])
  }

  /** The fault is older than the command. If all running members serve, it must therefore refuse at once, or succeed. */
  async #attempt({ world: first, trace: before, attempt }: Start): Promise<Start> {
    let world = first
    let trace = before
    for (const step of attempt?.split('; ') ?? []) {
      trace = [...trace, step]
      if (!isCommand(step)) {
        world = await takeStep(this.#setting, world, step)
        continue
      }
      const { answer, world: after } = await this.#perform(world, step, trace)
      // A dead host must not keep the others stopped, or let their certificates expire. These commands then report it.
      const hasLeftOutDead =
        world.machines.some(({ isDead }) => isDead) &&
        /^(start: could not reach|rotate-certs: not rotated, as they could not be reached)/.test(
          `${step}: ${answer.message}`,
        )
      if (answer.exitCode === 1 && areAllLed(world) && isChanged(world, after) && !hasLeftOutDead)
        this.#report('Safe', `${step} fails after a change: ${answer.message}`, trace)
      if (!isChanged(world, after)) return { world: first, trace: before }
      // The end differs from that of the scenario's own commands.
      world = { ...after, user: { ...after.user, hasGivenUp: true } }
    }
    return { world, trace }
  }

  async #follow({ world }: Position, { command, mustWork }: Choice, before: string[]): Promise<Position> {
    const trace = [...before, command]
    if (!isCommand(command)) return this.#readStatus(await takeStep(this.#setting, world, command), trace)
    const outcome = await this.#perform(world, command, trace)
    // A restore that has done its work still fails if a host is back with the old data. `status` names the repair.
    const isDone =
      outcome.answer.codes.join() === 'gone-host-is-back' && isRestoring(world) && !isRestoring(outcome.world)
    if (outcome.answer.exitCode === 0 || isDone) return this.#readStatus(outcome.world, trace)
    if (acceptsDowntime(world, outcome.answer))
      return this.#positionOf(outcome.world, [{ command: `${command} --allow-downtime`, mustWork }])
    if (mustWork && !isBeyondAdvice(world)) {
      const verb = outcome.answer.exitCode === 1 ? 'fails' : 'is refused'
      this.#report('Honest', `${command} ${verb}: ${outcome.answer.message}`, trace)
    }
    // The user does not repeat at once what has just failed, and reads `status` if nothing else is sure to work.
    const isOther = (choice: Choice): boolean => choice.command !== command
    const choices = choicesIn(outcome.world, outcome.answer.advice).filter(isOther)
    if (choices[0]?.mustWork) return this.#positionOf(outcome.world, choices)
    const status = await this.#readStatus(outcome.world, trace)
    const more = choices.filter((choice) => status.choices.every((each) => each.command !== choice.command))
    return status.isEnd ? status : this.#positionOf(outcome.world, [...status.choices.filter(isOther), ...more])
  }

  async #readStatus(world: World, trace: string[]): Promise<Position> {
    const { scenario, before } = this.#setting
    const { isRepeated, restores, commands } = scenario
    // Before the record is written, only the user knows of a restore.
    const hasBegun = localRecord(world) !== undefined || world.etcd.id !== before.etcd.id || world.user.hasGivenUp
    if (restores !== undefined && !hasBegun) return this.#positionOf(world, choicesIn(world, commands))
    const { exitCode, advice, survives = 0 } = (await this.#perform(world, 'status', [...trace, 'status'])).answer
    const needed = survives > 0 ? voters(world).find((member) => !hasSoundQuorum(world, [member])) : undefined
    if (needed !== undefined)
      this.#report('Honest', `status says that the cluster survives a failure, but it needs ${needed.name}`, trace)
    const choices = choicesIn(world, advice)
    const lost = replaceableNode(world)
    // Nobody but the user knows that a held host is lost. Its start must then lead to the repair.
    const held = knownHeldNodes(world).filter((node) => voters(world).some(({ name }) => name === node))
    const removal = advice.find((command) => held.some((node) => new RegExp(`^member re.* ${node}`).test(command)))
    if (removal !== undefined && localRecord(world) === undefined)
      this.#report('Honest', `status advises ${removal}, which is held`, trace)
    if (
      lost !== undefined &&
      !held.includes(lost) &&
      !choices.some(({ command }) => command.startsWith(`member replace ${lost}`))
    )
      this.#report('Live', `status does not name the replacement of ${lost}`, trace)
    if (exitCode !== 0) return this.#positionOf(world, choices)
    if (isRepeated && differenceOf(world, this.#expected, before)) {
      const [command = ''] = commands
      const again = await this.#perform(world, command, [...trace, command])
      const isDone = again.answer.exitCode === 0 && this.#keyOf(again.world) === this.#keyOf(world)
      if (!isDone) return this.#positionOf(world, choicesIn(world, commands))
    }
    return { ...this.#positionOf(world, []), isEnd: true }
  }

  async #checkLive(start: Position, trace: string[]): Promise<boolean> {
    if (isBeyondAdvice(start.world)) return true
    let position = start
    const followed: string[] = []
    while (!position.isEnd) {
      const [first] = position.choices
      if (first === undefined || followed.length === maxCommands) {
        const message = first
          ? `the advice goes round: ${[...new Set(followed.slice(-3))].toSorted().join(', ')}`
          : 'no advice is left'
        this.#report('Live', message, [...trace, ...followed])
        return false
      }
      position = await this.#follow(position, first, [...trace, ...followed])
      followed.push(first.command)
    }
    return true
  }

  async #checkEnd(world: World, trace: string[]): Promise<void> {
    const { before } = this.#setting
    if (!isHealthy(world) || blockedMachine(world))
      return this.#report('Same end', 'status calls an unhealthy cluster healthy', trace)
    const difference =
      leftoverIn(world) ??
      flawInData(world, this.#setting) ??
      (world.user.hasGivenUp ? undefined : differenceOf(world, this.#expected, before))
    if (difference !== undefined) this.#report('Same end', difference, trace)
    const plan = async (of: World) => (await this.#perform(of, 'plan', [...trace, 'plan'])).answer.exitCode
    const exitCode = await plan(world)
    // `plan` refuses a cluster that is not adopted.
    if (exitCode !== 0 && !(world.user.hasGivenUp && exitCode === (await plan(before))))
      this.#report('Same end', `plan exits with ${exitCode}`, [...trace, 'plan'])
  }

  /** Runs each command once in each state. */
  async #perform(world: World, command: string, trace: string[]): Promise<Outcome> {
    const key = `${this.#keyOf(world)} ${command}`
    const known = this.#outcomes.get(key)
    if (known !== undefined) return known
    const outcome = await perform(this.#setting, world, command).catch((cause: unknown) => {
      throw new Error(`${(cause as Error).message}\n  in: ${trace.join('; ')}`, { cause })
    })
    for (const harm of outcome.harms) this.#report('Safe', `${command} ${harm}`, trace)
    this.#outcomes.set(key, outcome)
    return outcome
  }

  #positionOf(world: World, choices: Choice[]): Position {
    return { world, choices, id: `${this.#keyOf(world)} ${JSON.stringify(choices)}`, isEnd: false }
  }

  #keyOf(world: World): string {
    const key = this.#keys.get(world) ?? stateKey(world)
    this.#keys.set(world, key)
    return key
  }

  /** Findings that differ only in their nodes are one. */
  #report(check: Finding['check'], message: string, trace: string[]): void {
    const kind = `${check} ${message.replaceAll(/node\d|10\.0\.\d\.\d|\b[\da-f]{12,}/g, '')}`
    const known = this.#findings.get(kind)
    if (known === undefined || trace.length < known.trace.length)
      this.#findings.set(kind, { check, message, trace, count: (known?.count ?? 0) + 1 })
    else known.count++
  }
}
