import { Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import {
  allowUndelivered,
  abort,
  allowDowntime,
  noSnapshot,
  useBackup,
  withFile,
  withHostOptions,
} from '#session/command-options.ts'
import { declareCommand, declareParent } from '#session/declare-command.ts'

export function addTls(root: Command, end: (code: ExitCode) => void): void {
  const tls = declareParent(root, 'tls', {
    group: 'Operate',
    position: 80,
    summary: 'enable TLS, or admit only members at the peer port',
  }).description('enable TLS, or admit only members at the peer port')
  const enable = declareCommand(tls, 'enable', { kind: 'changes' })
  withHostOptions(enable, ['tls enable', 'tls enable --mode server', 'tls enable --continue'])
    .description('enable TLS on a running cluster, without downtime')
    .argument('[inventory]', 'inventory file')
    .option('--allow-downtime', allowDowntime)
    .option('--abort', abort)
    .addOption(
      new Option('--mode <mode>', 'mutual requires client certificates, server does not').choices(['mutual', 'server']),
    )
    .option('--continue', 'continue after the pause, when all clients use https')
    .option('--no-pause', 'skip the pause, if no clients run outside the hosts')
    .option('--allow-undelivered <names>', allowUndelivered)
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .action(async (file, options) => end(await (await import('./command.ts')).tlsEnable(withFile(options, file))))
  const isolatePeers = declareCommand(tls, 'isolate-peers', { kind: 'changes', sharedState: 'checked first' })
  withHostOptions(isolatePeers, ['tls isolate-peers'])
    .description('admit only members at the peer port, where etcd checks no roles; needs no downtime')
    .argument('[inventory]', 'inventory file')
    .option('--allow-downtime', allowDowntime)
    .action(async (file, options) =>
      end(await (await import('../peers/command.ts')).isolatePeers(withFile(options, file))),
    )
}
