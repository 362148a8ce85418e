import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '../../base/errors.ts'
import { abort, noSnapshot, skipHashCheck, withHostOptions } from '../../session/command-options.ts'

export function addRecover(root: Command, end: (code: ExitCode) => void): void {
  const examples = ['recover', 'recover --gone node2,node3', 'recover --gone node1,node2,node3 --from backup.db']
  withHostOptions(root.command('recover'), examples)
    .description('after permanent quorum loss: form a new cluster from the newest data that is left')
    .option('--abort', abort)
    .option('--gone <nodes>', 'confirm that these hosts are dead or switched off (names, separated by commas)')
    .option('--from <source>', 'use this node, backup or local snapshot file instead of the newest data')
    .option('--skip-hash-check', `with --from: ${skipHashCheck}`)
    .action(async (options) => end(await (await import('./recover/command.ts')).recover(options)))
}

/** Adds `test` and `restore` to the command `snapshot` of the feature `backups`. */
export function addSnapshotRestore(root: Command, end: (code: ExitCode) => void): void {
  const snapshot = root.commands.find((command) => command.name() === 'snapshot')
  if (snapshot === undefined) throw new Error('all.ts must list backups before recovery')

  withHostOptions(snapshot.command('test'), ['snapshot test backup.db', 'snapshot test --latest'])
    .description('restore a snapshot into a throwaway etcd on one host, and compare all keys and values')
    .argument('[file]', 'local snapshot file, or the name of a backup')
    .option('--latest', 'the newest backup on any host')
    .option('--cluster-id <id>', 'with --latest: choose the cluster, if there are backups of several')
    .option('--skip-hash-check', skipHashCheck)
    .action(async (file, options) => end(await (await import('./snapshot/test.ts')).snapshotTest(file, options)))

  const restores = [
    'snapshot restore --replace backup.db',
    'snapshot restore --replace 2026-11-21T06-00-00Z-node1',
    'snapshot restore --replace --latest --gone node3',
    'snapshot restore backup.db',
  ]
  withHostOptions(snapshot.command('restore'), restores)
    .description('create a new cluster from a snapshot: on empty hosts, or with --replace instead of the present one')
    .argument('[file]', 'local snapshot file, which may be packed (.gz, .zst, .zip), or the name of a backup')
    .option('--replace', 'end the present cluster, after all checks and a question; its data is renamed')
    .option('--latest', 'the newest backup on any host, after a test')
    .option('--cluster-id <id>', 'with --latest: choose the cluster, if there are backups of several')
    .option('--gone <nodes>', 'confirm that these hosts are dead or switched off (names, separated by commas)')
    .option('--skip-hash-check', skipHashCheck)
    .option('--no-snapshot', `with --replace: ${noSnapshot}`)
    .option('--abort', 'cancel an unfinished --replace, if the old cluster still has its data')
    .action(async (file, options) => end(await (await import('./snapshot/restore.ts')).snapshotRestore(file, options)))
}
