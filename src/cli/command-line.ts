import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { endOfOptions } from '#base/suggest.ts'
import { misuseOf } from './misuse.ts'
import { program } from './program.ts'
import { isList } from './repeated-options.ts'
import { leafCommands, unknownCommand } from './unknown-command.ts'
import { commandLineWords } from './words.ts'

/** The arguments to pass to commander, perhaps with a warning to print first, or the text of a usage error. */
export type CommandLine = { args: readonly string[]; warning?: string } | { error: string }

/** Rewrites the usual other spellings of a command line for commander, and finds mistakes that commander would miss. */
export function readCommandLine(root: CommandUnknownOpts, typed: readonly string[]): CommandLine {
  const { command, path, rest } = commandFirst(root, typed)
  const error = unknownCommand(root, [...path, ...rest])
  if (error !== undefined) return { error }
  // The line names only a group of commands, such as `member`, which is left to commander.
  if (command.commands.length > 0) return { args: typed }
  const end = endOfOptions(rest)
  const args = [...withJoinedLists(command, rest.slice(0, end)), ...rest.slice(end)]
  return { args: [...path, ...args], ...misuseOf(command, args, parses) }
}

/** Tries a command line on a copy of the program whose commands do nothing. */
function parses(args: readonly string[]): boolean {
  const root = program('', () => {})
  for (const command of leafCommands(root)) command.action(() => {}).configureOutput({ writeErr: () => {} })
  const line = readCommandLine(root, args)
  if ('error' in line) return false
  try {
    root.parse(line.args, { from: 'user' })
    return true
  } catch {
    return false
  }
}

/** Finds the command, also behind its options, as in `-i prod.ts member list`. `rest` has all other words. */
function commandFirst(root: CommandUnknownOpts, args: readonly string[]) {
  // In commander, `required` means that an option takes a value.
  const optionsWithValue = leafCommands(root).flatMap(({ options }) => options.filter(({ required }) => required))
  const path: string[] = []
  const options: string[] = []
  let command = root
  let index = 0
  for (let word = args[index]; word !== undefined && word !== '--' && command.commands.length > 0; word = args[index]) {
    const next = command.commands.find((each) => each.name() === word)
    if (next === undefined && !word.startsWith('-')) return { command, path, rest: [...args.slice(index), ...options] }
    const wordCount = optionsWithValue.some(({ short, long }) => [short, long].includes(word)) ? 2 : 1
    const destination = next === undefined ? options : path
    destination.push(...args.slice(index, index + wordCount))
    command = next ?? command
    index += wordCount
  }
  return { command, path, rest: [...options, ...args.slice(index)] }
}

/** Turns `--on a b` into `--on a,b`, if the command has no argument that `b` could be. */
function withJoinedLists(command: CommandUnknownOpts, args: readonly string[]): readonly string[] {
  const names = command.registeredArguments.map((argument) => argument.name())
  // The only argument of `init` is the inventory file to create, so it counts like `inventory`.
  if (command.name() !== 'init' && names.some((name) => name !== 'inventory')) return args
  const joined: string[] = []
  let isInList = false
  for (const { option, texts } of commandLineWords(command, args)) {
    const [text = ''] = texts
    // A word continues the list unless it looks like an option, a path or an inventory file.
    if (isInList && /^[^-]/.test(text) && !/\/|\.([mc]?[jt]s|json)$/.test(text)) {
      joined.push(`${joined.pop()?.replace(/,$/, '')},${text}`)
      continue
    }
    joined.push(...texts)
    isInList = option !== undefined && isList(option)
  }
  return joined
}
