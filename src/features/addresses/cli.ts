import { InvalidArgumentError, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { abort, allowDowntime, noSnapshot, useBackup, withHostOptions } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

/** The cast is needed because commander's types read the dots as a list of arguments, but the value is one string. */
const mapFlag = '--map <old=new,...>' as '--map <text>'

export function addChangeIp(root: Command, end: (code: ExitCode) => void): void {
  const changeIp = declareCommand(root, 'change-ip', {
    kind: 'changes',
    // A wrong host key does not end the command, because another machine may already have an old address.
    stopsAtWrongKey: false,
    listed: { group: 'Operate', position: 50, summary: 'change the addresses, ports or DNS names of members' },
  })
  withHostOptions(changeIp, [
    'change-ip node2 10.0.0.9',
    'change-ip node2 --client-port 2479',
    'change-ip --map 10.0.0.1=10.1.0.1,10.0.0.2=10.1.0.2',
    'change-ip --map new-addresses.txt --keep-old',
    'change-ip',
    'change-ip --abort',
  ])
    .description('change the addresses, ports or DNS names of members, even if all old addresses are already lost')
    .argument(
      '[node]',
      'the member (default: finish an interrupted change, or apply the addresses in an edited inventory)',
    )
    .argument('[address]', 'its new address or DNS name')
    .option('--abort', abort)
    .option(mapFlag, 'change several members, one at a time; or a file with OLD=NEW in each line')
    .option('--peer <address>', 'address at which the other members reach it')
    .option('--client <address>', 'address at which clients reach it')
    .option('--peer-port <port>', 'new peer port', portOption)
    .option('--client-port <port>', 'new client port', portOption)
    .option('--keep-old', 'serve clients at the old endpoints too, and pause until they have moved')
    .option('--continue', 'after --keep-old: close the old endpoints')
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .option('--allow-downtime', allowDowntime)
    .action(async (node, address, options) =>
      end(await (await import('./command.ts')).changeIp({ ...options, node, address })),
    )
}

function portOption(text: string): number {
  const port = Number(text)
  if (!/^\d{1,5}$/.test(text) || port < 1 || port > 65535)
    throw new InvalidArgumentError('A port is a number from 1 to 65535.')
  return port
}
