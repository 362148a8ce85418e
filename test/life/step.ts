import type { Model } from './model.ts'
import type { Move } from './move.ts'

export const controllerNames = ['ana', 'ben', 'nightly'] as const
export type ControllerName = (typeof controllerNames)[number]

const setbacks = ['old directory', 'old branch', 'old pki', 'old secrets', 'no secrets'] as const
/** A controller is also outdated without one of these, because it fetches nothing until a command advises that. */
export type Setback = (typeof setbacks)[number]

/** Kills are cheap, and leave the most states behind. */
const faults = [
  'kill',
  'kill',
  'kill',
  'Ctrl-C',
  'ssh reset',
  'power cut',
  'blackout',
  'blackout when done',
  'disk full',
  'lost host',
] as const

/** All random choices of one step, so that a list of steps can be replayed. */
export interface Step {
  move: string
  by: ControllerName
  /** Takes over after a fault, and in the middle of some moves. */
  colleague: ControllerName
  /** Selects among the members, snapshots and the like. */
  pick: number
  /** What somebody else does to a host before the move. */
  hostChange?: string
  setback?: Setback
  fault?: { name: (typeof faults)[number]; command: string; event: number }
}

/** A command of a step that has passed all checks. */
export interface Success {
  move: string
  command: string
  isAfterFault: boolean
}

const wantedSuccesses = 3
const mostEventsOfRoutine = 16

/** Prefers moves that have never run, then those whose commands lack successes, and then routine to long operations. */
export function drawStep(moves: readonly Move[], model: Model, tally: readonly Success[], random: () => number): Step {
  const draw = <T>(values: readonly T[]): T => picked(values, Math.floor(random() * values.length))
  const weightOf = ({ name, commands }: Move): number => {
    if (!tally.some(({ move }) => move === name)) return 30
    if (!Object.keys(commands).every((command) => countsOf(tally, command).isEnough)) return 15
    return Object.values(commands).reduce((sum, events) => sum + events) <= mostEventsOfRoutine ? 3 : 1
  }
  const possible = moves.filter(({ when }) => when?.(model) !== false)
  const move = draw(possible.flatMap((each) => Array.from({ length: weightOf(each) }, () => each)))
  const commands = Object.entries(move.commands)
  const unstruck = commands.filter(([command]) => countsOf(tally, command).afterFault === 0)
  const [command, events] = draw(unstruck.length > 0 ? unstruck : commands)
  // During an outage, the lost host may have the only copy of the data.
  const name = draw(faults.filter((each) => each !== 'lost host' || move.isOutage !== true))
  const fault = { name, command, event: 1 + Math.floor(random() * events) }
  return {
    move: move.name,
    by: draw(controllerNames),
    colleague: draw(controllerNames),
    pick: Math.floor(random() * 1200),
    ...(random() < 0.3 && { setback: draw(setbacks) }),
    ...(random() < (unstruck.length > 0 ? 0.4 : 0.2) && { fault }),
  }
}

export function picked<T>(values: readonly T[], pick: number): T {
  const value = values[pick % values.length]
  if (value === undefined) throw new Error('there is nothing to choose from')
  return value
}

export function stepText({ move, by, hostChange, setback, fault }: Step): string {
  const struck = fault && `${fault.name} at event ${fault.event} of ${fault.command}`
  return [move, by, hostChange, setback, struck].filter((part) => part !== undefined).join(' · ')
}

export function tallyText(moves: readonly Move[], tally: readonly Success[]): string {
  const rows = [...new Set(moves.flatMap(({ commands }) => Object.keys(commands)))].toSorted().map((command) => {
    const { done, afterFault, isEnough } = countsOf(tally, command)
    return `${command.padEnd(20)}${String(done).padStart(4)}${String(afterFault).padStart(15)}${isEnough ? '' : '  too few'}`
  })
  const unused = moves.map(({ name }) => name).filter((name) => !tally.some(({ move }) => move === name))
  const heading = `${'COMMAND'.padEnd(20)}DONE  AFTER A FAULT`
  return [heading, ...rows, `Moves without a success: ${unused.join(', ') || 'none'}`].join('\n')
}

function countsOf(tally: readonly Success[], name: string): { done: number; afterFault: number; isEnough: boolean } {
  const successes = tally.filter(({ command }) => command === name)
  const afterFault = successes.filter(({ isAfterFault }) => isAfterFault).length
  return { done: successes.length, afterFault, isEnough: successes.length >= wantedSuccesses && afterFault > 0 }
}
