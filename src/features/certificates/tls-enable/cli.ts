import { Option, type Command } from 'commander'

import type { ExitCode } from '../../../base/errors.ts'
import { abortable, allowingDowntime, noSnapshot, withFile, withHostOptions } from '../../../session/command-options.ts'
import { withoutMachines } from '../rotate/cli.ts'
import type { TlsEnableOptions } from './command.ts'

export function addTls(root: Command, end: (code: ExitCode) => void): void {
  const tls = root.command('tls').description('enable TLS').exitOverride()
  abortable(
    allowingDowntime(
      withHostOptions(tls.command('enable'), ['tls enable', 'tls enable --mode server', 'tls enable --continue']),
    ),
  )
    .description('enable TLS on a running cluster, without downtime')
    .argument('[inventory]', 'inventory file')
    .addOption(
      new Option('--mode <mode>', 'mutual requires client certificates, server does not').choices(['mutual', 'server']),
    )
    .option('--continue', 'continue after the pause, when all clients use https')
    .option('--no-pause', 'skip the pause, if no clients run outside the hosts')
    .option('--without <names>', withoutMachines)
    .option('--no-snapshot', noSnapshot)
    .action(async (file: string | undefined, options: TlsEnableOptions) =>
      end(await (await import('./command.ts')).tlsEnable(withFile(options, file))),
    )
}
