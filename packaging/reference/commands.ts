import { Command, type CommandUnknownOpts } from '@commander-js/extra-typings'

import { commandGroups } from '#cli/overview.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { fullCommandName, withHostOptions } from '#session/command-options.ts'

/** What the reference and the man pages say, read from the definition of the command line. */
export interface Reference {
  description: string
  commonOptions: Item[]
  groups: { title: string; topics: Topic[] }[]
}

/** A command of `etcd-deploy --help`, such as `up` or `member`. */
export interface Topic {
  name: string
  summary: string
  /** The command itself, or its subcommands. */
  commands: Described[]
}

export interface Described {
  /** Such as `member add`. */
  name: string
  usage: string
  description: string
  /** Its arguments, and its options except the common ones. */
  own: Item[]
  common: Item[]
  examples: string[]
}

export interface Item {
  term: string
  text: string
}

export function referenceOf(root: CommandUnknownOpts): Reference {
  const commonOptions = optionsOf(withHostOptions(new Command(), []))
  return {
    description: root.description(),
    commonOptions,
    groups: commandGroups(root.commands).map(({ title, commands }) => ({
      title,
      topics: commands.map(({ command, summary }) => ({
        name: command.name(),
        summary,
        commands: (command.commands.length === 0 ? [command] : leafCommands(command)).map((each) =>
          described(each, commonOptions),
        ),
      })),
    })),
  }
}

function described(command: CommandUnknownOpts, commonOptions: readonly Item[]): Described {
  const help = command.createHelp()
  const options = optionsOf(command)
  // An option that a command explains in its own words may also work differently there.
  const isCommon = ({ term, text }: Item): boolean =>
    commonOptions.some((each) => each.term === term && each.text === text)
  const values = command.registeredArguments.map((argument) => {
    const name = `${argument.name()}${argument.variadic ? '...' : ''}`
    return { term: argument.required ? `<${name}>` : `[${name}]`, text: help.argumentDescription(argument) }
  })
  return {
    name: fullCommandName(command).replace(/^\S+ /, ''),
    usage: help.commandUsage(command),
    description: command.description(),
    own: [...values, ...options.filter((option) => !isCommon(option))],
    common: options.filter(isCommon),
    examples: examplesOf(command),
  }
}

function optionsOf(command: CommandUnknownOpts): Item[] {
  const help = command.createHelp()
  return command.options.map((option) => ({ term: option.flags, text: help.optionDescription(option) }))
}

/** commander has the examples only as text that it prints after the help. */
function examplesOf(command: CommandUnknownOpts): string[] {
  let text = ''
  command.configureOutput({ writeOut: (part) => void (text += part) }).outputHelp()
  return [...text.matchAll(/^ {2}\$ (.*)$/gm)].map(([, line = '']) => line)
}
