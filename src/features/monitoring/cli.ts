import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withInventoryOptions, withFile } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addMonitoring(root: Command, end: (code: ExitCode) => void): void {
  const monitoring = declareCommand(root, 'monitoring', {
    kind: 'reads',
    needs: 'the inventory',
    listed: { group: 'Operate', position: 130, summary: 'write alerts for Prometheus and a dashboard for Grafana' },
  })
  withInventoryOptions(monitoring, [
    'monitoring --out monitoring',
    'monitoring prod.ts --out prod --dir /etc/prometheus/prod',
  ])
    .description('write a scrape configuration and alert rules for Prometheus, and a dashboard for Grafana')
    .argument('[inventory]', 'inventory file')
    .requiredOption('--out <dir>', 'directory to write')
    .option('--dir <dir>', 'directory of these files on the machine of Prometheus (default: the same)')
    .action(async (file, options) => end(await (await import('./command.ts')).monitoring(withFile(options, file))))
}
