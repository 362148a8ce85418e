import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { nearest } from '#base/nearest.ts'
import { wholeName } from '#session/command-options.ts'

/**
 * Returns an error message if a word is no command. commander does not report it if `--help` follows: it prints the
 * help of the words before.
 */
export function unknownCommand(root: CommandUnknownOpts, args: readonly string[]): string | undefined {
  let group = root
  for (const word of args) {
    if (word.startsWith('-') || word === 'help' || group.commands.length === 0) return undefined
    const command = group.commands.find((each) => each.name() === word)
    if (command === undefined) return messageFor(root, group, word)
    group = command
  }
  return undefined
}

function messageFor(root: CommandUnknownOpts, group: CommandUnknownOpts, word: string): string {
  const suggested = suggestions(root, group, word)
  return [
    `error: unknown command '${word}'`,
    ...(suggested.length === 0 ? [] : [`did you mean: ${suggested.map(wholeName).join(', or ')}`]),
    `(${wholeName(group)} --help lists the commands)`,
    '',
  ].join('\n')
}

/** Commands that people know from etcdctl, and ours for the same purpose. */
const ofEtcdctl = new Map([
  ['compact', 'space'],
  ['defrag', 'space'],
  ['downgrade', 'upgrade'],
])

/** Finds commands of this name in other groups, or else the most similar name, first in this group and then in all. */
function suggestions(root: CommandUnknownOpts, group: CommandUnknownOpts, word: string): CommandUnknownOpts[] {
  const all = callable(root)
  const elsewhere = all.filter((command) => command.name() === (ofEtcdctl.get(word) ?? word))
  if (elsewhere.length > 0) return elsewhere
  for (const candidates of [group.commands, all]) {
    const names = candidates.map((command) => command.name())
    const name = nearest(word, names)
    if (name !== undefined) return candidates.filter((command) => command.name() === name)
  }
  return []
}

/** Lists the commands below this one that can be called, without groups. */
export function callable(command: CommandUnknownOpts): CommandUnknownOpts[] {
  return command.commands.flatMap((each) => (each.commands.length === 0 ? [each] : callable(each)))
}
