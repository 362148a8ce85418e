import type { Command } from 'commander'

import type { ExitCode } from '../../base/errors.ts'
import { abortable, allowingDowntime, noSnapshot, withHostOptions } from '../../session/command-options.ts'
import type { OperationOptions } from '../../session/operation/run.ts'

export function addUpgrade(root: Command, end: (code: ExitCode) => void): void {
  abortable(
    allowingDowntime(
      withHostOptions(root.command('upgrade'), [
        'upgrade 3.6.16',
        'upgrade 3.6.16 -i prod.ts --yes',
        'upgrade',
        'upgrade --abort',
      ]),
    ),
  )
    .description('upgrade or downgrade etcd one member at a time, or roll back an unfinished upgrade')
    .argument(
      '[release]',
      'version of etcd (default: finish an interrupted upgrade, or use the version in an edited inventory)',
    )
    .option('--no-snapshot', noSnapshot)
    .action(async (release: string | undefined, options: OperationOptions) =>
      end(await (await import('./command.ts')).upgrade(release, options)),
    )
}
