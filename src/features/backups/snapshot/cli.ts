import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '../../../base/errors.ts'
import { helped, noSnapshot, withHostOptions } from '../../../session/command-options.ts'

export function addSnapshot(root: Command, end: (code: ExitCode) => void): void {
  const snapshot = root.command('snapshot').description('save, verify and restore snapshots').exitOverride()

  withHostOptions(snapshot.command('save'), ['snapshot save backup.db', 'snapshot save - | age -r KEY >etcd.age'])
    .description('save a snapshot of the healthiest member and verify it')
    .argument('<file>', 'local file to write, or - for stdout')
    .action(async (file, options) => end(await (await import('./save.ts')).snapshotSave(file, options)))

  const copy = "accept a copy of a member's database (member/snap/db), which has no checksum"
  helped(snapshot.command('status'), ['snapshot status backup.db', 'snapshot status /backup/etcd.db --json'])
    .description('verify a local snapshot, and show its revision, keys and size')
    .argument('<file>', 'local snapshot file')
    .option('--skip-hash-check', copy)
    .option('--json', 'print one JSON object')
    .action(async (file, options) => end(await (await import('./status.ts')).snapshotStatusOf(file, options)))

  withHostOptions(snapshot.command('test'), ['snapshot test backup.db', 'snapshot test --latest'])
    .description('restore a snapshot into a throwaway etcd on one host, and compare all keys and values')
    .argument('[file]', 'local snapshot file, or the name of a backup')
    .option('--latest', 'the newest backup on any host')
    .option('--cluster-id <id>', 'with --latest: choose the cluster, if there are backups of several')
    .option('--skip-hash-check', copy)
    .action(async (file, options) => end(await (await import('./test.ts')).snapshotTest(file, options)))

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
    .option('--skip-hash-check', copy)
    .option('--no-snapshot', `with --replace: ${noSnapshot}`)
    .option('--abort', 'cancel an unfinished --replace, if the old cluster still has its data')
    .action(async (file, options) => end(await (await import('./restore.ts')).snapshotRestore(file, options)))
}
