import { expect } from 'vitest'

import { commandLines } from '../../docs/command-lines.ts'
import type { Ran } from '../../lab/process.ts'
import type { Reader } from './reader.ts'
import { expectShown, type Shown } from './shown-output.ts'

/** Describes how to run a command of a page. Without a description it runs unchanged and must exit with 0. */
export interface Step {
  /** The reason why the command cannot run on the lab. */
  untried?: string
  /** Prepares what the page expects. */
  before?(): unknown
  /** Returns the command to run instead, if the lab lacks something, or if the command asks a question. */
  typed?(command: string): string | Promise<string>
  code?: number
  /** Runs the command on a terminal, and types these. */
  answers?: readonly string[]
  /** Runs the command on a terminal, and compares its output with that on the page. */
  shows?: Shown
  after?(ran: Ran): unknown
}

export interface Followed {
  /** Limits the run to the commands on these lines, if another test follows the rest of the page. */
  takes?: (line: number) => boolean
  /** Replaces names and addresses of the page by those of the lab. */
  names?: readonly (readonly [string, string])[]
  /** The keys are the commands of the page. A list describes a command that occurs several times. */
  steps?: Record<string, Step | Step[]>
}

/** Runs all commands of the page in their order. */
export async function follow(
  page: string,
  reader: Pick<Reader, 'type'>,
  { names = [], steps = {}, takes = () => true }: Followed,
): Promise<void> {
  const times = new Map<string, number>()
  for (const { line, text } of commandLines(page).filter((each) => takes(each.line))) {
    const time = times.get(text) ?? 0
    times.set(text, time + 1)
    const step = [steps[text] ?? {}].flat()[time] ?? {}
    if (step.untried !== undefined) continue
    await step.before?.()
    const named = names.reduce((command, [name, here]) => command.replaceAll(name, here), text)
    const typed = (await step.typed?.(named)) ?? named
    const ran = await reader.type(typed, step.answers ?? (step.shows && (step.shows.answers ?? [])))
    expect(ran.code, `${page}:${line} ${typed}\n${ran.stdout}\n${ran.stderr}`).toBe(step.code ?? 0)
    if (step.shows !== undefined) expectShown(page, step.shows, ran.stdout)
    await step.after?.(ran)
  }
}

/** Returns descriptions whose command is not on the page, or occurs there less often. */
export function outdated(page: string, { steps = {} }: Followed): string[] {
  const lines = commandLines(page).map(({ text }) => text)
  return Object.entries(steps)
    .filter(([command, step]) => lines.filter((line) => line === command).length < [step].flat().length)
    .map(([command]) => command)
}

/** `--yes` replaces the answer of the reader. */
export const agreed: Step = { typed: (command) => `${command} --yes` }
