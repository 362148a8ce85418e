import type { ErrorJson } from '#base/errors.ts'
import { suggestionsIn, type Suggesting } from '#base/suggest.ts'
import type { RunEvent } from '#engine/events.ts'
import type { HostEvent, HostLine } from './host-lines.ts'
import type { Renderer } from './renderer.ts'

/** The line that `--json` prints for each event of a run. */
export type EventLine = JsonLine & RunEvent

/** The keys that all lines have. `v` is the version of the format, and increases only with incompatible changes. */
export interface JsonLine extends Suggesting {
  v: 1
  /** RFC 3339. */
  time: string
}

/** Replaces the result if a command failed. */
export interface ErrorLine extends JsonLine {
  type: 'error'
  error: ErrorJson
  /** Only if `status` was called with several inventories. */
  inventory?: string
}

export interface WarningLine extends JsonLine {
  type: 'warning'
  code?: string
  message: string
  host?: string
  next?: string[]
}

export function jsonLine(event: RunEvent | HostEvent, time: Date): string {
  const line: EventLine | HostLine = { v: 1, time: time.toISOString(), ...event }
  return `${jsonText(line)}\n`
}

/** Writes JSON output. Each object with advice also gets its suggested commands, as lists of arguments. */
export function jsonText(output: object): string {
  return JSON.stringify(output, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null) return value
    const { type, message, next, finish, abort, undo } = value as Record<string, unknown>
    // Take suggestions only from the messages of notes and pauses, because other messages may quote a host's output.
    const advice = [(type === 'note' || type === 'pause') && message, next, finish, abort, undo].flat()
    const suggestions = advice.flatMap((text) => (typeof text === 'string' ? suggestionsIn(text) : []))
    return suggestions.length === 0 ? value : { ...value, suggestions: suggestions.map(({ args }) => args) }
  })
}

const bytesEveryMs = 100

export function jsonRenderer(write: (line: string) => void, now: () => number = Date.now): Renderer {
  const lastBytesAtMs = new Map<string, number>()

  /** Uploads can report progress hundreds of times a second. Only ten lines a second and the last one are printed. */
  function isDue(event: RunEvent): boolean {
    if (event.type !== 'progress' || event.state !== undefined || event.done === event.total) return true
    const nowMs = now()
    if (nowMs - (lastBytesAtMs.get(event.id) ?? -Infinity) < bytesEveryMs) return false
    lastBytesAtMs.set(event.id, nowMs)
    return true
  }

  return {
    emit: (event) => {
      if (isDue(event)) write(jsonLine(event, new Date(now())))
    },
    aside: (work) => work(),
    close: () => Promise.resolve(),
  }
}
