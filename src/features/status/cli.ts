import { Option, type Command } from '@commander-js/extra-typings'

import { withHostOptions, withFile } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addStatus(root: Command, end: (code: number) => void): void {
  const status = declareCommand(root, 'status', {
    kind: 'reads',
    // Do not wait long for a host that is switched off.
    connectMs: 5000,
    // Check for a newer shared copy of `pki/` and the inventory while reading the hosts, which saves a round trip.
    sharedState: 'with the first probe',
    listed: { group: 'Operate', position: 10, summary: 'show the health, alarms and drift of every member' },
  })
  withHostOptions(status, [
    'status',
    'status inventory.ts --json',
    'status inventory.ts --watch 5s',
    'status --deep',
    'status inventories/*.ts',
  ])
    .description(
      'show the health, version, size, alarms, lag, peer connections, certificates and drift of every member',
    )
    .argument('[inventories...]', 'inventory file; with several, one line for each cluster')
    .addOption(
      new Option(
        '--metrics',
        'print alarms, certificates and backups for Prometheus; exit code 0 if printed',
      ).conflicts(['json', 'watch', 'deep']),
    )
    .option('--watch [every]', 'refresh every 2s, or at the given interval, until Ctrl-C')
    .addOption(
      new Option('--deep', 'also compare the data of the members; each one pauses meanwhile').conflicts('watch'),
    )
    .action(async (files, options) => {
      const { watch, ...others } = options
      const [file] = files
      if (files.length > 1) {
        const { refuseSeveral, statusOfSeveral } = await import('./several-clusters.ts')
        refuseSeveral(options)
        return end(await statusOfSeveral(files, others))
      }
      if (options.metrics === true)
        return end(await (await import('./metrics.ts')).statusMetrics(withFile(others, file)))
      if (watch === undefined) return end(await (await import('./command.ts')).status(withFile(others, file)))
      // In `--watch prod.ts`, commander takes the file for the interval.
      const isFile = typeof watch === 'string' && file === undefined && /\.([cm]?[jt]s|json)$/.test(watch)
      const named = isFile ? withFile({ ...others, watch: true as const }, watch) : withFile(options, file)
      return end(await (await import('./watch.ts')).watchStatus(named))
    })
}
