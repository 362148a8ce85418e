import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import { abort, allowDowntime, noSnapshot, useBackup, withHostOptions } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addUpgrade(root: Command, end: (code: ExitCode) => void): void {
  const upgrade = declareCommand(root, 'upgrade', {
    kind: 'changes',
    listed: { group: 'Operate', position: 40, summary: 'upgrade or downgrade etcd, one member at a time' },
  })
  withHostOptions(upgrade, [
    `upgrade ${recommendedRelease}`,
    `upgrade ${recommendedRelease} -i prod.ts --yes`,
    'upgrade',
    'upgrade --abort',
  ])
    .description('upgrade or downgrade etcd one member at a time, or roll back an unfinished upgrade')
    .argument(
      '[release]',
      'version of etcd (default: finish an interrupted upgrade, or use the version in an edited inventory)',
    )
    .option('--allow-downtime', allowDowntime)
    .option('--abort', abort)
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .action(async (release, options) => end(await (await import('./command.ts')).upgrade(release, options)))
}
