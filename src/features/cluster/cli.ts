import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import {
  sshUser,
  sshPort,
  sshKey,
  sshSudo,
  allowOldPassword,
  binariesSource,
  withInventoryOptions,
  withChangeOptions,
  withFile,
  withHostOptions,
  sharedState,
} from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

/**
 * Adds the commands that create, change, stop and remove a cluster. The lists of strings are the examples in the help,
 * and `listed` is a command's place there. `CommandTraits` explains the other keys; in short:
 * - `kind`: a command that `repairs` goes on despite a failing backup, and despite a changed SSH host key unless it has
 *   `stopsAtWrongKey`.
 * - `inventory`: the command applies the local inventory, or previews that.
 * - `sharedState`: when it checks the copy of `pki/` that administrators share through the hosts: together with its
 *   first reading of the hosts (`with the first probe`), or before anything else (`proven first`).
 */
export function addCluster(root: Command, end: (code: ExitCode) => void): void {
  const init = declareCommand(root, 'init', {
    kind: 'reads',
    listed: { group: 'Start', position: 10, summary: 'create an inventory, and test its hosts' },
  })
  withHostOptions(init, [
    'init',
    `init --cluster prod --etcd ${recommendedRelease} --nodes db1,db2,db3`,
    `init dr.ts --cluster dr --etcd ${recommendedRelease} --nodes dr1 --no-try`,
  ])
    .description('create an inventory: ask for all values without a flag, and test the hosts; never overwrites a file')
    .argument('[file]', 'file to create (default: inventory.ts)')
    .option('--cluster <name>', 'name of the cluster')
    .option('--etcd <version>', `full version of etcd, such as ${recommendedRelease}`)
    .option('--nodes <list>', 'addresses, or NAME=ADDRESS, separated by spaces or commas')
    .option('--ssh-user <name>', sshUser)
    .option('--ssh-port <number>', sshPort)
    .option('--ssh-key <file>', sshKey)
    .option('--ssh-sudo <how>', sshSudo)
    .option('--tls <mode>', 'mutual, server or off (default: mutual)')
    .option('--state <how>', sharedState)
    .option('--binaries <source>', binariesSource)
    .option('--no-try', 'do not connect to the hosts')
    .action(async (file, options) =>
      end(await (await import('./init/command.ts')).init(withFile(options, file), root.version() ?? '')),
    )

  const up = declareCommand(root, 'up', {
    kind: 'changes',
    inventory: 'applies',
    warnsOfInventory: true,
    sharedState: 'with the first probe',
    listed: { group: 'Start', position: 50, summary: 'create the cluster, or change it to match the inventory' },
  })
  withChangeOptions(up, ['up', 'up inventory.ts', 'up --yes --json'])
    .description('create the cluster, or change it to match the inventory')
    .argument('[inventory]', 'inventory file')
    .option('--allow-old-password', allowOldPassword)
    .action(async (file, options) => end(await (await import('./up.ts')).up(withFile(options, file))))

  const plan = declareCommand(root, 'plan', {
    kind: 'reads',
    inventory: 'previews',
    warnsOfInventory: true,
    sharedState: 'with the first probe',
    listed: { group: 'Start', position: 40, summary: 'show what applying the inventory would change' },
  })
  withHostOptions(plan, ['plan', 'plan inventory.ts --detailed-exitcode'])
    .description('show what applying the inventory would change, with diffs, and by which commands')
    .argument('[inventory]', 'inventory file')
    .option('--on <nodes>', 'show only the changes on these nodes (names or zones, separated by commas)')
    .option('--detailed-exitcode', 'exit with code 4 if there are changes')
    .action(async (file, options) => end(await (await import('./plan.ts')).plan(withFile(options, file))))

  const restart = declareCommand(root, 'restart', {
    kind: 'repairs',
    listed: { group: 'Operate', position: 180, summary: 'restart the members one at a time' },
  })
  withChangeOptions(restart, ['restart', 'restart inventory.ts --on node2'])
    .description('restart the members one at a time, the leader last')
    .argument('[inventory]', 'inventory file')
    .action(async (file, options) => end(await (await import('./restart.ts')).restart(withFile(options, file))))

  const stop = declareCommand(root, 'stop', {
    kind: 'repairs',
    stopsAtWrongKey: true,
    listed: { group: 'Operate', position: 190, summary: 'stop the cluster, or some members' },
  })
  withChangeOptions(
    stop,
    ['stop', 'stop inventory.ts --yes', 'stop --on node2', "stop --on node2 --hold 'new disk'"],
    'stop the members even if the cluster loses its quorum, or if they may not start again',
  )
    .description('stop the cluster, or with --on some members; without --hold, they start again when their hosts boot')
    .argument('[inventory]', 'inventory file')
    .option('--hold <reason>', 'with --on: let nothing start these members until start --on names them')
    .action(async (file, options) => end(await (await import('./stop.ts')).stop(withFile(options, file))))

  const start = declareCommand(root, 'start', {
    kind: 'repairs',
    listed: { group: 'Operate', position: 200, summary: 'start all stopped members' },
  })
  withHostOptions(start, ['start', 'start inventory.ts', 'start --on node1,node2'])
    .description('start all stopped members at once, and wait until they are healthy')
    .argument('[inventory]', 'inventory file')
    .option('--on <nodes>', 'start only these nodes (names or zones, separated by commas), and end their holds')
    .action(async (file, options) => end(await (await import('./start.ts')).startCluster(withFile(options, file))))

  const down = declareCommand(root, 'down', {
    kind: 'changes',
    sharedState: 'proven first',
    listed: { group: 'Operate', position: 210, summary: 'remove the cluster from its hosts, and keep its data' },
  })
  withHostOptions(down, ['down', 'down inventory.ts --yes', 'down --without node3'])
    .description('remove the cluster from its hosts; its data is renamed, not deleted')
    .argument('[inventory]', 'inventory file')
    .option(
      '--purge',
      'delete the data, also older data that was renamed, and the backups unless the inventory sets backup',
    )
    .option(
      '--without <members>',
      'ignore these members (names, zones or IDs, separated by commas), because their hosts are lost or not in the inventory',
    )
    .action(async (file, options) => end(await (await import('./down/command.ts')).down(withFile(options, file))))

  const run = declareCommand(root, 'run', {
    kind: 'changes',
    showsDiffs: true,
    listed: { group: 'Operate', position: 170, summary: 'run your own playbook' },
  })
  withChangeOptions(run, ['run ./chrony.ts', 'run ./chrony.ts prod.ts --dry-run', 'run ./mine.ts --on node2'])
    .description(
      'run your own playbook, with the lock and quorum check of all commands, until no step finds a difference',
    )
    .argument('<playbook>', 'file that exports the playbook')
    .argument('[inventory]', 'inventory file')
    .option('--dry-run', 'show its changes without applying them')
    .action(async (playbook, file, options) =>
      end(await (await import('./run/command.ts')).runPlaybook(playbook, withFile(options, file))),
    )

  const inventory = declareCommand(root, 'inventory', {
    kind: 'reads',
    needs: 'the inventory',
    listed: { group: 'Reference', position: 10, summary: 'show the effective inventory, with all defaults' },
  })
  withInventoryOptions(inventory, ['inventory', 'inventory prod.ts --json'])
    .description('show the effective inventory, with all defaults and the origin of each value')
    .argument('[inventory]', 'inventory file')
    .option('--json', 'print one JSON object')
    .action(async (file, options) =>
      end(await (await import('./inventory/command.ts')).inventory(withFile(options, file))),
    )
}
