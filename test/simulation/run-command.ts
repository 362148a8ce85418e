import { AsyncLocalStorage } from 'node:async_hooks'

import { resetSuggestions } from '#base/suggest.ts'
import { main } from '#cli/main.ts'
import { readController, writeController } from './controller.ts'
import { acceptsFormerKey } from './former-keys.ts'
import type { RunScene } from './hosts.ts'
import { clock } from './isolate.ts'
import { keysAtStake } from './lost-writes.ts'
import { copyWorld, type World } from './model/world.ts'
import { endsCluster } from './user.ts'

export interface Run {
  exitCode: number
  /** stdout and stderr. */
  output: string
  world: World
  /** What the command must not have done. */
  harms: string[]
}

export interface Observer {
  /** Returns the harm if the cluster must not be in this state. It is called after each start, stop and request. */
  harmIn?(world: World): string | undefined
  /** Gets each state that the command would leave if it were killed. */
  onCut?(world: World, after: string, output: string): void
  turn?: RunScene['turn']
  /** Answers the command's question. The default is yes. */
  answer?(): Promise<boolean>
}

const running = new AsyncLocalStorage<{ scene: RunScene; printed: { text: string } }>()
const streams = [process.stdout, process.stderr]

// What a command prints belongs to its run.
for (const stream of streams) {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean
  stream.write = (text, ...rest: unknown[]) => {
    const printed = running.getStore()?.printed
    if (printed === undefined) return write(text, ...rest)
    printed.text += String(text)
    const done = rest.at(-1)
    if (typeof done === 'function') (done as () => void)()
    return true
  }
}

export function currentScene(): RunScene {
  const scene = running.getStore()?.scene
  if (scene === undefined) throw new Error('no command is running')
  return scene
}

/** Runs the real command line on a copy of the world, a minute later. */
export function runCommand(before: World, args: readonly string[], observer: Observer = {}): Promise<Run> {
  return runIn(enter(before), args, observer)
}

/** Returns a copy of the world, a minute later, and gives this process its time and its files. */
export function enter(before: World): World {
  const world = copyWorld(before)
  clock.of = world
  passTime(60_000)
  writeController(world.controller)
  resetSuggestions()
  return world
}

export function passTime(ms: number): void {
  clock.of.nowMs += ms
  clock.skippedMs += ms
}

/** Runs the real command line in the world that was entered last, and changes that world. */
export async function runIn(
  world: World,
  args: readonly string[],
  { harmIn, onCut, turn = () => undefined, answer }: Observer,
): Promise<Run> {
  const harms = new Set<string>()
  const defects: Error[] = []
  const printed = { text: '' }
  const scene: RunScene = {
    world,
    endsCluster: endsCluster(world, args.join(' ')),
    chosenData: /--from (node\d)/.exec(args.join(' '))?.[1],
    tokens: new Set(),
    turn,
    answer: async (question) => {
      const atStake = keysAtStake({ ...world, controller: readController() }, args, printed.text + question)
      if (!args.includes('--yes')) printed.text += `${question}\n`
      const isYes = (await answer?.()) ?? true
      if (isYes) world.user.keysGivenUp = [...new Set([...world.user.keysGivenUp, ...atStake])].toSorted()
      return isYes
    },
    onHarm: (message) => harms.add(message),
    onSettled: () => {
      const harm = harmIn?.(world)
      if (harm !== undefined) harms.add(harm)
    },
    mayBeCut: (after = 'controller: its own files') =>
      onCut?.({ ...copyWorld(world), controller: readController() }, after, printed.text),
    onDefect: (error) => defects.push(error),
  }
  const exitCode = await running.run({ scene, printed }, () => main(args))
  for (const stream of streams) stream.removeAllListeners('error')
  world.controller = readController()
  if (defects[0] !== undefined) throw defects[0]
  const openAccess = exitCode === 0 ? acceptsFormerKey(args, world) : undefined
  if (openAccess !== undefined) harms.add(openAccess)
  return { exitCode, output: printed.text, world, harms: [...harms] }
}
