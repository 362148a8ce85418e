import { Option, type Command } from 'commander'

import type { CheckOptions } from '../check/command.ts'
import type { MonitoringOptions } from './command.ts'
import { basic, withFile, withHostOptions } from '../../cli/command-options.ts'

/** `check` measures the hosts once, `monitoring` lets Prometheus watch them. */
export function addMonitoring(root: Command, end: (code: number) => void): void {
  withHostOptions(root.command('check'), ['check', 'check inventory.ts --write', 'check --load s'])
    .description('measure disks, network and hardware: do the hosts suit etcd, and for how large a cluster?')
    .argument('[inventory]', 'inventory file')
    .option('--write', 'write the recommended heartbeat interval and election timeout into the inventory')
    .addOption(
      new Option(
        '--load <size>',
        'run the performance check of etcd on the cluster for a minute, then compact',
      ).choices(['s', 'm', 'l', 'xl']),
    )
    .action(async (file: string | undefined, options: CheckOptions) =>
      end(await (await import('../check/command.ts')).check(withFile(options, file))),
    )

  basic(root.command('monitoring'), [
    'monitoring --out monitoring',
    'monitoring prod.ts --out prod --dir /etc/prometheus/prod',
  ])
    .description('write a scrape configuration and alert rules for Prometheus, and a dashboard for Grafana')
    .argument('[inventory]', 'inventory file')
    .requiredOption('--out <dir>', 'directory to write')
    .option('--dir <dir>', 'directory of these files on the machine of Prometheus (default: the same)')
    .action(async (file: string | undefined, options: MonitoringOptions) =>
      end(await (await import('./command.ts')).monitoring(withFile(options, file))),
    )
}
