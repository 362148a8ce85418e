import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings'

import { continueList, nodeNames, candidateLine, type CompletionShell } from './completion-scripts.ts'

/** Returns one line for each completion of the last word. */
export async function completions(
  root: CommandUnknownOpts,
  shell: CompletionShell,
  words: readonly string[],
): Promise<string> {
  // bash separates `--on=node1` at the equals sign.
  const before = words.slice(0, -1).filter((word) => word !== '=')
  const last = words.at(-1) === '=' ? '' : (words.at(-1) ?? '')
  const candidates = (await candidatesFor(root, before, last)).filter(({ word }) => word.startsWith(last))
  return candidates.map(({ word, description }) => `${candidateLine(shell, word, description)}\n`).join('')
}

interface Candidate {
  word: string
  description?: string
}

/**
 * Returns the completions of `last`, the word at the cursor. `before` has the words between the program's name and that
 * word. The shell itself completes file names.
 */
async function candidatesFor(root: CommandUnknownOpts, before: readonly string[], last: string): Promise<Candidate[]> {
  const { command, values, pendingOption, inventory } = parseTypedLine(root, before)
  const asWords = (words: readonly string[]): Candidate[] => words.map((word) => ({ word }))
  const nodes = async (): Promise<Candidate[]> => asWords(continueList(await nodeNames(inventory), last))
  if (pendingOption !== undefined) {
    if (pendingOption.argChoices !== undefined) return asWords(pendingOption.argChoices)
    return /<(nodes|members)>/.test(pendingOption.flags) ? nodes() : []
  }
  if (last.startsWith('-'))
    return command.options.flatMap(({ long, description }) => (long === undefined ? [] : { word: long, description }))
  if (command.commands.length > 0)
    return command.commands.map((each) => ({ word: each.name(), description: each.description() }))
  const declared = command.registeredArguments
  const argument = declared[values.length] ?? declared.findLast(({ variadic }) => variadic)
  if (argument?.argChoices !== undefined) return asWords(argument.argChoices)
  return argument !== undefined && /^nodes?$/.test(argument.name()) ? nodes() : []
}

interface TypedLine {
  command: CommandUnknownOpts
  /** The arguments of the command. */
  values: string[]
  /** The option whose value comes next. */
  pendingOption: Option | undefined
  inventory: string | undefined
}

function parseTypedLine(root: CommandUnknownOpts, words: readonly string[]): TypedLine {
  const line: TypedLine = { command: root, values: [], pendingOption: undefined, inventory: undefined }
  for (const word of words) {
    const { command, pendingOption } = line
    line.pendingOption = undefined
    if (pendingOption !== undefined) {
      if (pendingOption.long === '--inventory') line.inventory = word
    } else if (word.startsWith('-')) {
      const option = command.options.find(({ long, short }) => word === long || word === short)
      line.pendingOption = option?.required === true ? option : undefined
    } else {
      const inner = command.commands.find((each) => each.name() === word)
      if (inner !== undefined) line.command = inner
      else {
        if (command.registeredArguments[line.values.length]?.name() === 'inventory') line.inventory = word
        line.values.push(word)
      }
    }
  }
  return line
}
