import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withHostOptions } from '#session/command-options.ts'
import { declareCommand, declareParent } from '#session/declare-command.ts'
import { restoreHelp } from './restore-help.ts'

export function addBackup(root: Command, end: (code: ExitCode) => void): void {
  const backup = declareParent(root, 'backup', {
    group: 'Operate',
    position: 110,
    summary: 'list, start and fetch the backups on the hosts',
  })
    .description('work with the backups that the hosts save by themselves')
    .addHelpText('after', restoreHelp)

  const list = declareCommand(backup, 'list', { kind: 'reads' })
  withHostOptions(list, ['backup list', 'backup list -i prod.ts --json'])
    .description('list the backups on all hosts, the newest first, and the times that the journal can restore')
    .action(async (options) => end(await (await import('./list.ts')).backupList(options)))

  const nowCommand = declareCommand(backup, 'now', { kind: 'reads' })
  withHostOptions(nowCommand, ['backup now', 'backup now --on node2'])
    .description('save a backup on each host now, one after the other, and then the journal')
    .option('--on <nodes>', 'only on these nodes (names or zones, separated by commas)')
    .action(async (options) => end(await (await import('./now.ts')).backupNow(options)))

  const fetch = declareCommand(backup, 'fetch', { kind: 'reads' })
  withHostOptions(fetch, ['backup fetch 2026-11-21T06-00-00Z-node1', 'backup fetch 2026-11-21T06-00-00Z-node1 old.db'])
    .description('copy a backup from its host, and verify it')
    .argument('<name>', 'name of the backup, as in backup list')
    .argument('[file]', 'local file to write (default: the name with .db)')
    .action(async (name, file, options) => end(await (await import('./fetch.ts')).backupFetch(name, file, options)))
}
