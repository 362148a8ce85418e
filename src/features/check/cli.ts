import { Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withFile, withHostOptions } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addCheck(root: Command, end: (code: ExitCode) => void): void {
  const check = declareCommand(root, 'check', {
    kind: 'reads',
    listed: { group: 'Start', position: 30, summary: 'measure whether disks, network and hardware suit etcd' },
  })
  withHostOptions(check, ['check', 'check inventory.ts --write', 'check --load s'])
    .description('measure disks, network and hardware: do the hosts suit etcd, and for how large a cluster?')
    .argument('[inventory]', 'inventory file')
    .option('--write', 'write the recommended heartbeat interval and election timeout into the inventory')
    .addOption(
      new Option(
        '--load <size>',
        'run the performance check of etcd on the cluster for a minute, then compact',
      ).choices(['s', 'm', 'l', 'xl']),
    )
    .action(async (file, options) => end(await (await import('./command.ts')).check(withFile(options, file))))
}
