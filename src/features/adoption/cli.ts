import { InvalidArgumentError, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import {
  sshUser,
  binariesSource,
  sshPort,
  sshKey,
  sshSudo,
  abort,
  allowDowntime,
  noSnapshot,
  useBackup,
  withHostOptions,
  sharedState,
} from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

export function addAdopt(root: Command, end: (code: ExitCode) => void): void {
  const adopt = declareCommand(root, 'adopt', {
    kind: 'reads',
    variants: { '--convert': { kind: 'changes', warnsOfInventory: true }, '--revert': { kind: 'changes' } },
    listed: { group: 'Start', position: 20, summary: 'take over the etcd of another tool or of a lost controller' },
  })
  withHostOptions(adopt, [
    'adopt 10.0.0.1',
    'adopt 10.0.0.1 --ssh-user root --out prod.ts',
    'adopt --convert -i prod.ts',
    'adopt --revert node2',
  ])
    .description(
      'take over a running etcd that another tool or a person has set up, or whose inventory or pki/ is lost',
    )
    .argument('[addresses...]', 'a host where a member runs; the other members are found through it')
    .option('--allow-downtime', allowDowntime)
    .option('--abort', abort)
    .option('--out <file>', 'inventory to create (default: inventory.ts)')
    .option('--cluster <name>', 'name for the cluster')
    .option('--nodes <list>', 'NAME=ADDRESS,…: the SSH addresses of members, if they differ from their peer URLs')
    .option('--port <number>', 'client port of the cluster, if several run on the host', portOption)
    .option('--binaries <source>', binariesSource)
    .option('--ssh-user <name>', sshUser)
    .option('--ssh-port <number>', sshPort)
    .option('--ssh-key <file>', sshKey)
    .option('--ssh-sudo <how>', sshSudo)
    .option(
      '--root-password <source>',
      "where the password of etcd's user root comes from: prompt, env:NAME or file:PATH",
    )
    .option('--state <how>', sharedState)
    .option(
      '--convert',
      'run the members as units of etcd-deploy, one after the other, with the same data; or rebuild a lost pki/',
    )
    .option('--on <nodes>', 'with --convert: only these nodes (names or zones, separated by commas)')
    .option(
      '--ca-cert <file>',
      'with --convert: certificate of the CA, if its key is not on the hosts, or to confirm the CA of a last survivor',
    )
    .option('--ca-key <file>', 'with --convert: private key of the CA')
    .option('--peer-ca-cert <file>', 'with --convert: the same for the CA of the peers, if they have their own')
    .option('--peer-ca-key <file>', 'with --convert: private key of that CA')
    .option(
      '--allow-access-changes',
      'with --convert or --revert: accept the listed changes of who may connect, or where',
    )
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .option('--revert <nodes>', 'run these members again as before (names or zones, separated by commas)')
    .action(async (addresses, options) => end(await (await import('./command.ts')).adopt(addresses, options)))
}

function portOption(text: string): number {
  const port = Number(text)
  if (!/^\d+$/.test(text) || port < 1 || port > 65_535)
    throw new InvalidArgumentError('A port is a number from 1 to 65535.')
  return port
}
