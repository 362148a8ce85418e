import type { Command } from 'commander'
import type { ExitCode } from '../base/errors.ts'
import { basic, changing, withHostOptions, withFile } from './command-options.ts'
import type { InitOptions } from '../session/inventory/answers.ts'
import type { CommonOptions } from '../session/options.ts'
import type { RunPlaybookOptions } from '../features/cluster/run/command.ts'

/** `init`, `run` and `inventory` work with files that the user owns. */
export function addOwn(root: Command, end: (code: ExitCode) => void): void {
  withHostOptions(root.command('init'), [
    'init',
    "init --cluster prod --etcd 3.6.16 --nodes '10.0.0.1 10.0.0.2 10.0.0.3' --user deploy",
    'init dr.ts --cluster dr --etcd 3.6.16 --nodes db1=10.1.0.1 --user root --tls off --no-try',
  ])
    .description('create an inventory: ask for all values without a flag, and test the hosts; never overwrites a file')
    .argument('[file]', 'file to create (default: inventory.ts)')
    .option('--cluster <name>', 'name of the cluster')
    .option('--etcd <version>', 'full version of etcd, such as 3.6.16')
    .option('--nodes <list>', 'addresses, or NAME=ADDRESS, separated by spaces or commas')
    .option('--user <name>', 'SSH user (default: the same as ssh)')
    .option('--key <file>', 'private key (default: the keys of your SSH agent and the default keys in ~/.ssh)')
    .option(
      '--sudo <how>',
      'use sudo: yes (without password), no, or the source of its password: prompt, env:NAME or file:PATH',
    )
    .option('--tls <mode>', 'mutual, server or off (default: mutual)')
    .option('--no-try', 'do not connect to the hosts')
    .action(async (file: string | undefined, options: InitOptions) =>
      end(
        await (await import('../features/cluster/init/command.ts')).init(withFile(options, file), root.version() ?? ''),
      ),
    )

  changing(root.command('run'), ['run ./chrony.ts', 'run ./chrony.ts prod.ts --dry-run', 'run ./mine.ts --on node2'])
    .description(
      'run your own playbook, with the lock and quorum check of all commands, until no step finds a difference',
    )
    .argument('<playbook>', 'file that exports the playbook')
    .argument('[inventory]', 'inventory file')
    .option('--dry-run', 'show its changes without applying them')
    .action(async (playbook: string, file: string | undefined, options: RunPlaybookOptions) =>
      end(await (await import('../features/cluster/run/command.ts')).runPlaybook(playbook, withFile(options, file))),
    )

  basic(root.command('inventory'), ['inventory', 'inventory prod.ts --json'])
    .description('show the effective inventory, with all defaults and the origin of each value')
    .argument('[inventory]', 'inventory file')
    .option('--json', 'print one JSON object')
    .action(async (file: string | undefined, options: CommonOptions) =>
      end(await (await import('../features/cluster/inventory/command.ts')).inventory(withFile(options, file))),
    )
}
