import { hash } from 'node:crypto'

import { readController } from './controller.ts'
import { locks } from './model/locks.ts'
import type { World } from './model/world.ts'
import type { Setting } from './scenarios.ts'
import { runWithEvent } from './second-events.ts'
import { stateKey } from './state-key.ts'
import { isFault, perform, takeStep, type Interruption } from './steps.ts'
import { localRecord } from './user.ts'

/** A state in which the user begins to follow advice, and the steps that lead to it. */
export interface Start {
  world: World
  trace: string[]
  /** The steps that the user takes first, without any advice. */
  attempt?: string
  /** What must not have happened on the way. */
  harms?: string[]
}

/** `sample`: a few states. `wide`: each fault on each node at each cut. */
export type Scope = { kind: 'sample'; seed: number } | { kind: 'usual' | 'wide' }

const sampleSize = 2

/** Runs the operation once without a fault. Returns its end, and the states after each of its cuts and faults. */
export async function startsOf(setting: Setting, scope: Scope): Promise<{ end: World; starts: Start[] }> {
  const { end, states } = await runUndisturbed(setting, scope)
  const nodes = new Set(setting.before.machines.flatMap(({ node }) => node ?? []))
  const onEachNode = [...nodes].flatMap((node) => [`stop ${node}`, `wipe ${node}`, `kill ${node}`])
  const faults = [...setting.scenario.faults, ...(scope.kind === 'wide' ? onEachNode : [])]
  const all: Start[] = []
  for (const [index, { world, trace }] of states.entries()) {
    // Most changes only prepare files. The faults take turns at these.
    const isNew = scope.kind === 'wide' || phaseOf(world) !== phaseOf(states[index - 1]?.world)
    const chosen = faults.filter((_, faultIndex) => isNew || faultIndex === index % faults.length)
    for (const steps of [[], ...chosen.map((each) => each.split('; '))]) {
      let after = world
      for (const step of steps) after = await takeStep(setting, after, step)
      all.push({ world: after, trace: [...trace, ...steps] })
    }
  }
  const { attempts = [] } = setting.scenario
  const disturbed = all.filter(({ trace }) => isFault(trace.at(-1) ?? ''))
  const tried = [...all, ...disturbed.flatMap((start) => attempts.map((attempt): Start => ({ ...start, attempt })))]
  const starts = sampleOf(tried, scope, ({ trace, attempt = '' }) => trace.join() + attempt)
  starts.push(...(await startsAfterEvents(setting, scope)))
  const equal = Map.groupBy(starts, ({ world, attempt, harms = [] }) => `${stateKey(world)} ${attempt} ${harms.join()}`)
  return { end, starts: [...equal.values()].flatMap((each) => each.slice(0, 1)) }
}

async function runUndisturbed(setting: Setting, scope: Scope): Promise<{ end: World; states: Start[] }> {
  const { commands } = setting.scenario
  const states: Start[] = []
  let end = setting.before
  for (const [index, command] of commands.entries()) {
    const cuts: Interruption[] = []
    const { answer, harms, world } = await perform(setting, end, command, cuts)
    const done = commands.slice(0, index + 1)
    if (answer.exitCode !== 0 || harms.length > 0)
      throw new Error(`even without a fault, ${done.join('; ')}: ${[answer.message, ...harms].join(' ')}`)
    // If several hosts get the same change, the cuts after the first and the last one stand for all.
    const changes = cuts.map(({ after }) => after.replace(/^\w+: /, ''))
    for (const [at, cut] of cuts.entries())
      if (scope.kind === 'wide' || changes[at] !== changes[at - 1] || changes[at] !== changes[at + 1])
        states.push({ world: cut.world, trace: done.with(index, `${command} @${at + 1}`) })
    states.push({ world, trace: done })
    end = world
  }
  return { end, states }
}

/** Runs the first command once for each second event and each of its moments. */
async function startsAfterEvents(setting: Setting, scope: Scope): Promise<Start[]> {
  const { commands, secondEvents = [] } = setting.scenario
  const starts: Start[] = []
  // A waiting run may have done work that the first one then skips.
  const momentsByWaiting = new Map<boolean, SeenMoment[]>()
  for (const event of sampleOf(secondEvents, scope, String, 1)) {
    const stepAt = (number: number): string => `${commands[0]} +${number} ${event}`
    const isWaiting = event.startsWith('waiting')
    // There is no moment 0, so the event follows the command.
    const moments = momentsByWaiting.get(isWaiting) ?? (await momentsOf(setting, stepAt(0)))
    momentsByWaiting.set(isWaiting, moments)
    const steps = moments.flatMap(({ kind, phase, isLocked }, index) => {
      const isFirstHost = kind !== moments[index - 1]?.kind
      const isNewPhase = phase !== moments[index - 1]?.phase
      // While the first run holds the locks, a second one is refused at once.
      const isNeeded = isFault(event)
        ? scope.kind === 'wide' || isNewPhase
        : scope.kind === 'wide' && (isNewPhase || !isLocked)
      const hasTurn = index % secondEvents.length === secondEvents.indexOf(event)
      return isNeeded || (isFirstHost && (hasTurn || kind === 'the answer')) ? stepAt(index + 1) : []
    })
    for (const step of sampleOf(steps, scope, String, 1)) {
      const { world, harms } = await runWithEvent(setting, setting.before, step, ['--json'])
      starts.push({ world, trace: [step], harms })
    }
  }
  return starts
}

interface SeenMoment {
  /** What the command does next, on whichever host. */
  kind: string
  phase: string
  /** The command holds a lock, and is not about to take one. */
  isLocked: boolean
}

async function momentsOf(setting: Setting, step: string): Promise<SeenMoment[]> {
  const moments: SeenMoment[] = []
  await runWithEvent(setting, setting.before, step, ['--json'], ({ before, world }) => {
    const kind = before.replace(/^\w+: /, '')
    const isLocked = kind !== 'the lock' && world.machines.some((machine) => locks.has(machine))
    moments.push({ kind, phase: phaseOf({ ...world, controller: readController() }), isLocked })
  })
  return moments
}

/** Changes with etcd's state, with each start and stop of a member, and with the controller's record. */
function phaseOf(world: World | undefined): string {
  const pids = world?.machines.map(({ process }) => process?.pid)
  return JSON.stringify([world?.etcd, pids, world && localRecord(world)?.finish, world?.user])
}

/** Returns all items, unless the scope is a sample. */
function sampleOf<T>(items: readonly T[], scope: Scope, nameOf: (item: T) => string, size = sampleSize): T[] {
  if (scope.kind !== 'sample') return [...items]
  const ranked = items.map((item) => ({ item, rank: hash('sha1', `${scope.seed} ${nameOf(item)}`) }))
  return ranked
    .toSorted((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, size)
    .map(({ item }) => item)
}
