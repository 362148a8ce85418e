import { Option, type Command } from '@commander-js/extra-typings'

import { allowDowntime, withFile, withHostOptions } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addSpace(root: Command, end: (code: number) => void): void {
  const space = declareCommand(root, 'space', {
    kind: 'reads',
    connectMs: 5000,
    variants: { '--reclaim': { kind: 'changes' } },
    listed: { group: 'Emergencies', position: 40, summary: 'show the size of the databases, or free space' },
  })
  withHostOptions(space, ['space', 'space inventory.ts --keys', 'space --reclaim'])
    .description('show the size and growth of the databases, or free space after "database space exceeded"')
    .argument('[inventory]', 'inventory file')
    .option('--allow-downtime', allowDowntime)
    .option('--keys', 'also show the largest key prefixes, counted in a backup or a new snapshot')
    .addOption(
      new Option('--reclaim', 'compact, defragment one member at a time, and clear the alarm NOSPACE').conflicts(
        'keys',
      ),
    )
    .action(async (file, options) => end(await (await import('./command.ts')).space(withFile(options, file))))
}
