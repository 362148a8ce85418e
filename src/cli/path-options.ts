import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings'

import { expandHome } from '#base/home.ts'

/** Expands `~/` in options, which the shell keeps in quotes and after `=`. Returns warnings of doubtful paths. */
export function expandPathOptions(command: CommandUnknownOpts): string[] {
  return command.options.filter(isPath).flatMap((option) => {
    const typed: unknown = command.getOptionValue(option.attributeName())
    if (typeof typed !== 'string') return []
    const path = expandHome(typed)
    if (path !== typed) command.setOptionValueWithSource(option.attributeName(), path, 'cli')
    // The programs that read the paths of --dir do not expand `~`.
    if (option.long === '--dir')
      return path === typed ? [] : [`--dir may be on another machine, but ~ is the home directory on this one: ${path}`]
    return path === '' ? [`${option.long} is empty, which means the current directory: is a variable not set?`] : []
  })
}

/**
 * Whether the option takes a local path. `--ssh-key` is excluded: it is written into an inventory, where `~` must stay.
 */
function isPath({ flags, long }: Option): boolean {
  return long === '--from' || (/<(file|dir|path)>/.test(flags) && long !== '--ssh-key')
}
