import { resetSuggestions } from '#base/suggest.ts'
import { main } from '#cli/main.ts'
import { readController, writeController } from './controller.ts'
import { acceptsFormerKey } from './former-keys.ts'
import type { RunScene } from './hosts.ts'
import { clock } from './isolate.ts'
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
}

let scene: RunScene | undefined

export function currentScene(): RunScene {
  if (scene === undefined) throw new Error('no command is running')
  return scene
}

/** Runs the real command line on a copy of the world, a minute later. Commands must not overlap. */
export async function runCommand(
  before: World,
  args: readonly string[],
  { harmIn, onCut }: Observer = {},
): Promise<Run> {
  const world = copyWorld(before)
  world.nowMs += 60_000
  clock.of = world
  clock.skippedMs += 60_000
  writeController(world.controller)
  resetSuggestions()
  const harms = new Set<string>()
  const defects: Error[] = []
  const printed = { text: '' }
  scene = {
    world,
    endsCluster: endsCluster(before, args.join(' ')),
    chosenData: /--from (node\d)/.exec(args.join(' '))?.[1],
    onHarm: (message) => harms.add(message),
    onSettled: () => {
      const harm = harmIn?.(world)
      if (harm !== undefined) harms.add(harm)
    },
    mayBeCut: (after = 'controller: its own files') =>
      onCut?.({ ...copyWorld(world), controller: readController() }, after, printed.text),
    onDefect: (error) => defects.push(error),
  }
  const exitCode = await printingTo(printed, () => main(args))
  scene = undefined
  world.controller = readController()
  if (defects[0] !== undefined) throw defects[0]
  const openAccess = exitCode === 0 ? acceptsFormerKey(args, world) : undefined
  if (openAccess !== undefined) harms.add(openAccess)
  return { exitCode, output: printed.text, world, harms: [...harms] }
}

async function printingTo(printed: { text: string }, work: () => Promise<number>): Promise<number> {
  const streams = [process.stdout, process.stderr].map((stream) => ({ stream, write: stream.write }))
  for (const { stream } of streams)
    stream.write = (text, ...rest: unknown[]) => {
      printed.text += String(text)
      const done = rest.at(-1)
      if (typeof done === 'function') (done as () => void)()
      return true
    }
  try {
    return await work()
  } finally {
    for (const { stream, write } of streams) Object.assign(stream, { write }).removeAllListeners('error')
  }
}
