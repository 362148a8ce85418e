import type { Command, CommandUnknownOpts } from '@commander-js/extra-typings'

import { declareTraits, type CommandTraits } from '#engine/command-traits.ts'
import { fullCommandName } from './command-options.ts'

/** The groups of `etcd-deploy --help` and of the reference. */
export const groupTitles = ['Start', 'Operate', 'Emergencies', 'Reference'] as const

/** The line of a top-level command in `etcd-deploy --help`. */
export interface HelpListing {
  group: (typeof groupTitles)[number]
  /** Lower numbers come first in the group. */
  position: number
  /** At most 62 characters, so that the line fits in 80 columns. */
  summary: string
}

/** The traits tell the session how to run the command, for example whether it only reads or changes the cluster. */
interface Declaration extends CommandTraits {
  listed?: HelpListing
  /**
   * Options that turn the command into another job, such as `space --reclaim`, each with the complete traits of that
   * job.
   */
  variants?: Readonly<Record<`--${string}`, CommandTraits>>
}

const listings = new WeakMap<CommandUnknownOpts, HelpListing>()

/** Adds a command. The session, the help, the reference and the tests learn all about it from this declaration. */
export function declareCommand(parent: CommandUnknownOpts, word: string, declaration: Declaration): Command {
  const { listed, variants = {}, ...traits } = declaration
  const command = parent.command(word) as Command
  const name = fullCommandName(command).split(' ').slice(1).join(' ')
  declareTraits(name, traits)
  for (const [option, variantTraits] of Object.entries(variants)) declareTraits(`${name} ${option}`, variantTraits)
  if (listed !== undefined) listings.set(command, listed)
  return command
}

/** Adds a command that only groups subcommands, such as `member`. */
export function declareParent(root: Command, word: string, listed: HelpListing): Command {
  const parent = root.command(word).exitOverride()
  listings.set(parent, listed)
  return parent
}

export function helpListing(command: CommandUnknownOpts): HelpListing | undefined {
  return listings.get(command)
}
