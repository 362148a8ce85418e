import type { Command, CommandUnknownOpts } from '@commander-js/extra-typings'

import { declareTraits, type CommandTraits } from '#engine/command-traits.ts'
import { wholeName } from './command-options.ts'

/** The groups of `etcd-deploy --help` and of the reference. */
export const groupTitles = ['Start', 'Operate', 'Emergencies', 'Reference'] as const

/** The line of a top-level command in `etcd-deploy --help`. */
export interface Listing {
  group: (typeof groupTitles)[number]
  /** Lower numbers come first in the group. */
  place: number
  /** At most 62 characters, so that the line fits in 80 columns. */
  summary: string
}

interface Declaration extends CommandTraits {
  listed?: Listing
  /** The options with which the command does another job, each with all traits of that job. */
  variants?: Readonly<Record<`--${string}`, CommandTraits>>
}

const listings = new WeakMap<CommandUnknownOpts, Listing>()

/** Adds a command. The session, the help, the reference and the tests learn all about it from this declaration. */
export function declareCommand(parent: CommandUnknownOpts, word: string, declaration: Declaration): Command {
  const { listed, variants = {}, ...traits } = declaration
  const command = parent.command(word) as Command
  const name = wholeName(command).split(' ').slice(1).join(' ')
  declareTraits(name, traits)
  for (const [option, own] of Object.entries(variants)) declareTraits(`${name} ${option}`, own)
  if (listed !== undefined) listings.set(command, listed)
  return command
}

/** Adds a word that only has further commands, such as `member`. */
export function declareParent(root: Command, word: string, listed: Listing): Command {
  const parent = root.command(word).exitOverride()
  listings.set(parent, listed)
  return parent
}

export function listingOf(command: CommandUnknownOpts): Listing | undefined {
  return listings.get(command)
}
