import { Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withFile, withHostOptions } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addDiagnose(root: Command, end: (code: ExitCode) => void): void {
  const diagnose = declareCommand(root, 'diagnose', {
    kind: 'reads',
    connectMs: 10_000,
    listed: { group: 'Emergencies', position: 5, summary: 'find out why etcd is or was slow, and who loads it' },
  })
  withHostOptions(diagnose, [
    'diagnose',
    'diagnose --since 6h --out recording.json',
    'diagnose --since 02:50 --until 03:30',
    'diagnose --from recording.json',
  ])
    .description('find out why etcd is or was slow, and who loads it, from the logs and a sample of ten seconds')
    .argument('[inventory]', 'inventory file')
    .option('--since <time>', "read the logs from this time: 6h, 02:50, '2026-03-01 02:50 UTC' (default: one hour)")
    .option('--until <time>', 'read the logs up to this time (default: now)')
    .option('--out <file>', 'save what was collected, without log lines, values and full names of keys')
    .addOption(
      new Option('--from <file>', 'judge a file of --out, without hosts or an inventory').conflicts([
        'since',
        'until',
        'out',
      ]),
    )
    .action(async (file, options) => end(await (await import('./command.ts')).diagnose(withFile(options, file))))
}
