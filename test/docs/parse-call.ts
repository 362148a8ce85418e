import type { CommandUnknownOpts, CommanderError } from '@commander-js/extra-typings'

import { suggestFor } from '#base/suggest.ts'
import { readCommandLine } from '#cli/command-line.ts'
import { program } from '#cli/program.ts'

/** Returns why the program rejects these arguments, or undefined if it accepts them. No command runs. */
export async function misuse(words: readonly string[]): Promise<CommanderError | Error | undefined> {
  const root = program('0.0.0', () => {})
  for (const command of callable(root)) command.action(() => {})
  for (const command of [root, ...below(root)]) command.configureOutput({ writeErr: () => {}, writeOut: () => {} })
  const line = readCommandLine(root, words)
  if ('error' in line) return new Error(line.error)
  try {
    await root.parseAsync(line.args, { from: 'user' })
    return undefined
  } catch (error) {
    const { exitCode } = error as CommanderError
    return exitCode === 0 ? undefined : (error as CommanderError)
  } finally {
    suggestFor(undefined)
  }
}

/** Returns the full names of all commands, such as `snapshot save`. */
export function commandNames(): string[] {
  return callable(program('0.0.0', () => {})).map(nameOf)
}

function nameOf(command: CommandUnknownOpts): string {
  const before = command.parent?.parent ? `${nameOf(command.parent)} ` : ''
  return `${before}${command.name()}`
}

export function below(command: CommandUnknownOpts): CommandUnknownOpts[] {
  return command.commands.flatMap((each) => [each, ...below(each)])
}

function callable(root: CommandUnknownOpts): CommandUnknownOpts[] {
  return below(root).filter(({ commands }) => commands.length === 0)
}
