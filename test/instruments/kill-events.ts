import type { RunEvent } from '#engine/events.ts'

/** The kill switch counts these events, but not progress messages and the like. */
const killEvents = [
  'stage-begin',
  'stage-end',
  'change-begin',
  'change-end',
  'lock-taken',
  'lock-released',
  'record-written',
  'record-removed',
] as const satisfies RunEvent['type'][]

export function countEvents(events: RunEvent[]): number {
  return events.filter(({ type }) => isKillEvent(type)).length
}

function isKillEvent(type: RunEvent['type']): boolean {
  return killEvents.some((counted) => counted === type)
}

/** Returns a function that takes pieces of output, and returns the wanted event as soon as its line is complete. */
export function firstEvent(isWanted: (event: RunEvent) => boolean): (piece: string) => RunEvent | undefined {
  let begun = ''
  return (piece) => {
    const lines = (begun + piece).split('\n')
    begun = lines.pop() ?? ''
    return lines.map(eventOnLine).find((event) => event !== undefined && isWanted(event))
  }
}

/** Finds the n-th counted event. */
export function nthEvent(n: number): (piece: string) => RunEvent | undefined {
  let seen = 0
  return firstEvent(({ type }) => isKillEvent(type) && ++seen === n)
}

/** Finds the event that announces this step of an operation. */
export function stepOf(step: string): (piece: string) => RunEvent | undefined {
  return firstEvent((event) => event.type === 'operation-step' && event.step === step)
}

/** Parses an event that `--json` printed, or returns undefined for other lines. */
export function eventOnLine(line: string): RunEvent | undefined {
  if (!line.startsWith('{')) return undefined
  try {
    const parsed: unknown = JSON.parse(line)
    return isEvent(parsed) ? parsed : undefined
  } catch {
    return undefined
  }
}

function isEvent(value: unknown): value is RunEvent {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string'
}
