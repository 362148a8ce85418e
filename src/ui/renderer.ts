import type { Emit, RunEvent } from '#engine/events.ts'
import { loadColorsFor, type Environment } from './colors.ts'
import { jsonRenderer } from './json.ts'

export interface Renderer {
  emit: Emit
  /** Hides the live view while `work` asks a question. */
  aside<T>(work: () => Promise<T>): Promise<T>
  /** Restores the terminal. Must be called after the last event, even if the run failed. */
  close(): Promise<void>
}

export type RendererName = 'terminal' | 'plain' | 'json'

/** `isTTY` is about stderr, which shows the progress. stdout only contains results. */
export function chooseRenderer(requested: {
  json: boolean
  isTTY: boolean
  env: Environment
  /** Shows each command in its own line, for which the live view has no space. */
  verbose?: boolean
}): RendererName {
  if (requested.json) return 'json'
  const isDumb = requested.env.TERM === 'dumb'
  const isCi = requested.env.CI !== undefined && requested.env.CI !== '' && requested.env.CI !== 'false'
  return requested.isTTY && !isDumb && !isCi && requested.verbose !== true ? 'terminal' : 'plain'
}

/** Loads the renderers for people only if one is chosen. */
export async function openRenderer(name: RendererName, verbose = false): Promise<Renderer> {
  const { stdout, stderr } = process
  if (name === 'json') return jsonRenderer((line) => stdout.write(line))
  const colors = await loadColorsFor('stderr')
  if (name === 'plain')
    return (await import('./plain.ts')).plainRenderer((line) => stderr.write(line), { colors, verbose })
  return (await import('./terminal/renderer.ts')).terminalRenderer({ stream: stderr, other: stdout, colors })
}

/** Holds events back until the run changes something or fails. A successful run without changes prints nothing. */
export function silentUntilChange(emit: Emit): Emit {
  let held: RunEvent[] | undefined = []
  return (event) => {
    if (held === undefined) return emit(event)
    if (event.type === 'progress') return
    held.push(event)
    // A `wave` is a batch of changes on the hosts.
    const endsSilence =
      event.type === 'wave' ||
      event.type === 'task-begin' ||
      event.type === 'error' ||
      (event.type === 'run-end' && event.exitCode !== 0)
    if (!endsSilence) return
    for (const each of held) emit(each)
    held = undefined
  }
}
