import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import {
  abort,
  allowOldAuth,
  allowOldLocks,
  noSnapshot,
  skipHashCheck,
  useBackup,
  withHostOptions,
} from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

const atHelp = "the data of this time, from a backup and the journal: 14:02, '2026-03-01 14:02' or '10m ago'"
const revisionHelp = 'the data of this revision, from a backup and the journal'
const noJournalHelp = 'use the backup alone, without the later changes in the journal'

export function addRecover(root: Command, setExitCode: (code: ExitCode) => void): void {
  const examples = ['recover', 'recover --gone node2,node3', 'recover --gone node1,node2,node3 --from backup.db']
  const recover = declareCommand(root, 'recover', {
    kind: 'repairs',
    listed: { group: 'Emergencies', position: 30, summary: 'form a new cluster after permanent quorum loss' },
  })
  withHostOptions(recover, examples)
    .description('after permanent quorum loss: form a new cluster from the newest data that is left')
    .option('--abort', abort)
    .option(
      '--gone <nodes>',
      'confirm that these hosts are dead and cannot start again (names or zones, separated by commas)',
    )
    .option('--from <source>', 'use this node, backup, snapshot file or directory of copies instead of the newest data')
    .option('--cluster-id <id>', 'with a directory in --from: choose the cluster, if there are copies of several')
    .option('--no-journal', noJournalHelp)
    .option('--skip-hash-check', `with --from: ${skipHashCheck}`)
    .option('--allow-old-auth', allowOldAuth)
    .option('--allow-old-locks', allowOldLocks)
    .option('--allow-running-patroni', 'continue although a replica of Patroni could take over and lose rows')
    .action(async (options) => setExitCode(await (await import('./recover/command.ts')).recover(options)))
}

/** Adds `test` and `restore` to the command `snapshot` of the feature `backups`. */
export function addSnapshotRestore(root: Command, setExitCode: (code: ExitCode) => void): void {
  const snapshot = root.commands.find((command) => command.name() === 'snapshot')
  if (snapshot === undefined) throw new Error('all.ts must list backups before recovery')

  const test = declareCommand(snapshot, 'test', { kind: 'reads' })
  withHostOptions(test, ['snapshot test backup.db', 'snapshot test --latest', "snapshot test --at '10m ago'"])
    .description('restore a snapshot into a throwaway etcd on one host, and compare all keys and values')
    .argument('[file]', 'local snapshot file, the name of a backup, or a directory of copies')
    .option('--latest', 'the newest backup on any host, and its journal')
    .option('--at <time>', atHelp)
    .option('--revision <number>', revisionHelp)
    .option('--no-journal', noJournalHelp)
    .option('--cluster-id <id>', 'without a file or name: choose the cluster, if there are backups of several')
    .option('--skip-hash-check', skipHashCheck)
    .action(async (file, options) =>
      setExitCode(await (await import('./snapshot/test.ts')).snapshotTest(file, options)),
    )

  const restoreExamples = [
    'snapshot restore --replace backup.db',
    'snapshot restore --replace 2026-11-21T06-00-00Z-node1',
    'snapshot restore --replace --latest --gone node3',
    'snapshot restore --replace --at 14:02',
    'snapshot restore backup.db',
    'snapshot restore /mnt/copies',
  ]
  const restore = declareCommand(snapshot, 'restore', { kind: 'repairs' })
  withHostOptions(restore, restoreExamples)
    .description('create a new cluster from a snapshot: on empty hosts, or with --replace instead of the present one')
    .argument(
      '[file]',
      'local snapshot file, which may be packed (.gz, .zst, .zip), the name of a backup, or a directory of copies',
    )
    .option('--replace', 'end the present cluster, after all checks and a question; its data is renamed')
    .option('--latest', 'the newest backup on any host and its journal, after a test')
    .option('--at <time>', atHelp)
    .option('--revision <number>', revisionHelp)
    .option('--no-journal', noJournalHelp)
    .option('--cluster-id <id>', 'without a file or name: choose the cluster, if there are backups of several')
    .option(
      '--gone <nodes>',
      'confirm that these hosts are dead and cannot start again (names or zones, separated by commas)',
    )
    .option('--skip-hash-check', skipHashCheck)
    .option('--allow-old-auth', allowOldAuth)
    .option('--allow-old-locks', allowOldLocks)
    .option('--allow-running-patroni', 'with --replace: continue although a replica could take over and lose rows')
    .option('--no-snapshot', `with --replace: ${noSnapshot}`)
    .option('--use-backup', `with --replace: ${useBackup}`)
    .option('--abort', 'cancel an unfinished --replace, if the old cluster still has its data')
    .action(async (file, options) =>
      setExitCode(await (await import('./snapshot/restore.ts')).snapshotRestore(file, options)),
    )
}
