import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withExamples, skipHashCheck, withHostOptions } from '#session/command-options.ts'
import { declareCommand, declareParent } from '#session/declare-command.ts'
import { restoreHelp } from '../restore-help.ts'

export function addSnapshot(root: Command, end: (code: ExitCode) => void): void {
  const snapshot = declareParent(root, 'snapshot', {
    group: 'Emergencies',
    position: 20,
    summary: 'save, verify and restore snapshots',
  })
    .description('save, verify and restore snapshots')
    .addHelpText('after', restoreHelp)

  const save = declareCommand(snapshot, 'save', { kind: 'reads', connectMs: 5000 })
  withHostOptions(save, ['snapshot save backup.db', 'snapshot save - | age -r KEY >etcd.age'])
    .description('save a snapshot of the healthiest member and verify it')
    .argument('<file>', 'local file to write, or - for stdout')
    .action(async (file, options) => end(await (await import('./save.ts')).snapshotSave(file, options)))

  const status = declareCommand(snapshot, 'status', { kind: 'reads', needs: 'nothing' })
  withExamples(status, ['snapshot status backup.db', 'snapshot status /backup/etcd.db --json'])
    .description('verify a local snapshot, and show its revision, keys and size')
    .argument('<file>', 'local snapshot file')
    .option('--skip-hash-check', skipHashCheck)
    .option('--json', 'print one JSON object')
    .action(async (file, options) => end(await (await import('./status.ts')).printSnapshotStatus(file, options)))
}
