import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { groupTitles, helpListing } from '#session/declare-command.ts'

export interface CommandGroup {
  title: string
  commands: { command: CommandUnknownOpts; summary: string }[]
}

/** The commands of `etcd-deploy --help` and of the reference. One without a listing, such as `help`, comes last. */
export function commandGroups(commands: readonly CommandUnknownOpts[]): CommandGroup[] {
  const last = { group: groupTitles.at(-1), position: Number.MAX_SAFE_INTEGER }
  const listed = commands
    .map((command) => ({ command, ...(helpListing(command) ?? { ...last, summary: command.description() }) }))
    .toSorted((one, other) => one.position - other.position)
  return groupTitles.map((title) => ({ title, commands: listed.filter(({ group }) => group === title) }))
}

/** Call it after all commands are declared: later ones would inherit this form of the help. */
export function showInGroups(root: CommandUnknownOpts): void {
  root.helpCommand('help [command]', 'show the options and examples of a command')
  root.configureHelp({
    subcommandTerm: (command) => command.name(),
    formatHelp(command, help) {
      const width = help.padWidth(command, help)
      const item = (term: string, text: string): string => help.formatItem(term, width, text, help)
      const commands = commandGroups(help.visibleCommands(command)).flatMap((group) => [
        `${group.title}:`,
        ...group.commands.map((each) => item(each.command.name(), each.summary)),
        '',
      ])
      const options = help.visibleOptions(command).map(({ flags, description }) => item(flags, description))
      const usage = `Usage: ${command.name()} <command> [options]`
      return [usage, '', command.description(), '', ...commands, 'Options:', ...options, ''].join('\n')
    },
  })
}
