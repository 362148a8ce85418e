import { hash } from 'node:crypto'

import type { World } from './model/world.ts'
import type { Setting } from './scenarios.ts'
import { stateKey } from './state-key.ts'
import { isFault, perform, withFault, type Interruption } from './steps.ts'
import { localRecord } from './user.ts'

/** A state in which the user begins to follow advice, and the steps that lead to it. */
export interface Start {
  world: World
  trace: string[]
  /** The steps that the user takes first, without any advice. */
  attempt?: string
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
  const all = states.flatMap(({ world, trace }, index) => {
    // Most changes only prepare files. The faults take turns at these.
    const isNew = scope.kind === 'wide' || phaseOf(world) !== phaseOf(states[index - 1]?.world)
    const chosen = faults.filter((_, faultIndex) => isNew || faultIndex === index % faults.length)
    return [[], ...chosen.map((steps) => steps.split('; '))].map((steps) => {
      return { world: steps.reduce(withFault, world), trace: [...trace, ...steps] }
    })
  })
  const { attempts = [] } = setting.scenario
  const disturbed = all.filter(({ trace }) => isFault(trace.at(-1) ?? ''))
  const tried = [...all, ...disturbed.flatMap((start) => attempts.map((attempt): Start => ({ ...start, attempt })))]
  const starts: Start[] = scope.kind === 'sample' ? shuffled(tried, scope.seed).slice(0, sampleSize) : tried
  const equal = Map.groupBy(starts, ({ world, attempt }) => `${stateKey(world)} ${attempt}`)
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

/** Changes with etcd's state, with each start and stop of a member, and with the controller's record. */
function phaseOf(world: World | undefined): string {
  const pids = world?.machines.map(({ process }) => process?.pid)
  return JSON.stringify([world?.etcd, pids, world && localRecord(world)?.finish, world?.user])
}

function shuffled(starts: readonly Start[], seed: number): Start[] {
  const ranked = starts.map((start) => ({
    start,
    rank: hash('sha1', `${seed} ${start.trace.join()}${start.attempt ?? ''}`),
  }))
  return ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1)).map(({ start }) => start)
}
