import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { nearest } from '#base/nearest.ts'
import { fullCommandName } from '#session/command-options.ts'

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
  const suggested =
    word === 'version' ? [`${root.name()} --version`] : suggestions(root, group, word).map(fullCommandName)
  return [
    `error: unknown command '${word}'`,
    ...(suggested.length === 0 ? [] : [`did you mean: ${suggested.join(', or ')}`]),
    `(${fullCommandName(group)} --help lists the commands)`,
    '',
  ].join('\n')
}

/** What people type because they know it from etcdctl or other tools, and our commands for that purpose. */
const usualWords: readonly [typed: RegExp, ...meant: string[]][] = [
  [/^(apply|deploy|install|create|provision)$/, 'up'],
  [/^(destroy|uninstall|teardown)$/, 'down'],
  [/^(health|ping|info|ps|alarm)$/, 'status'],
  [/^endpoint$/, 'endpoints', 'status'],
  [/^(validate|lint|config)$/, 'inventory'],
  [/^(ssh|shell|reboot)$/, 'exec'],
  [/^(scale|resize)$/, 'member add', 'member remove'],
  [/^update$/, 'up', 'upgrade'],
  [/^(compact|defrag)$/, 'space'],
  [/^downgrade$/, 'upgrade'],
  [/^backup (run|start|create|save)$/, 'backup now'],
  [/^backup status$/, 'backup list'],
  [/^backup (get|download)$/, 'backup fetch'],
  [/^snapshot (run|start|create|now)$/, 'snapshot save'],
  [/^snapshot list$/, 'backup list'],
  [/^certs (renew|rotate)$/, 'rotate-certs'],
  [/^certs (check|status)$/, 'certs list'],
  [/^member status$/, 'member list'],
  [/^member delete$/, 'member remove'],
  [/^auth status$/, 'auth list'],
  [/^keys (history|logs)$/, 'keys log'],
]

/** Finds commands of this name in other groups, or else the most similar name, first in this group and then in all. */
function suggestions(root: CommandUnknownOpts, group: CommandUnknownOpts, word: string): CommandUnknownOpts[] {
  const all = leafCommands(root)
  const typed = `${fullCommandName(group)} ${word}`.slice(root.name().length + 1)
  const [, ...meant] = usualWords.find(([pattern]) => pattern.test(typed)) ?? []
  if (meant.length > 0)
    return meant.flatMap((name) => all.filter((command) => fullCommandName(command) === `${root.name()} ${name}`))
  const elsewhere = all.filter((command) => command.name() === word)
  if (elsewhere.length > 0) return elsewhere
  for (const candidates of [group.commands, all]) {
    const names = candidates.map((command) => command.name())
    // Two edits turn a short word into another word, such as put into run.
    const name = nearest(word, names, word.length <= 5 ? 1 : undefined)
    if (name !== undefined) return candidates.filter((command) => command.name() === name)
  }
  return []
}

/** Lists the commands below this one that can be called, without groups. */
export function leafCommands(command: CommandUnknownOpts): CommandUnknownOpts[] {
  return command.commands.flatMap((each) => (each.commands.length === 0 ? [each] : leafCommands(each)))
}
