import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '../../base/errors.ts'
import { abort, withHostOptions } from '../../session/command-options.ts'

export function addRecover(root: Command, end: (code: ExitCode) => void): void {
  const examples = ['recover', 'recover --gone node2,node3', 'recover --gone node1,node2,node3 --from backup.db']
  withHostOptions(root.command('recover'), examples)
    .description('after permanent quorum loss: form a new cluster from the newest data that is left')
    .option('--abort', abort)
    .option('--gone <nodes>', 'confirm that these hosts are dead or switched off (names, separated by commas)')
    .option('--from <source>', 'use this node, backup or local snapshot file instead of the newest data')
    .option(
      '--skip-hash-check',
      "with --from: accept a copy of a member's database (member/snap/db), which has no checksum",
    )
    .action(async (options) => end(await (await import('./command.ts')).recover(options)))
}
