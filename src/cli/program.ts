import { Command, Option } from 'commander'

import { addAdopt } from './adopt-program.ts'
import { addBackup } from './backup-program.ts'
import { addCerts } from './certs-program.ts'
import { addChangeIp } from './change-ip-program.ts'
import { addCompletion } from './completion-program.ts'
import {
  abortable,
  allowingDowntime,
  basic,
  changing,
  noSnapshot,
  withFile,
  withHostOptions,
  examples,
} from './command-options.ts'
import { programs } from '../commands/endpoints/client-settings.ts'
import type { OperationOptions } from '../session/operation/run.ts'
import type { EndpointsOptions } from '../commands/endpoints/command.ts'
import type { TlsEnableOptions } from '../commands/tls-enable/command.ts'
import type { DownOptions } from '../commands/down/command.ts'
import { addExec } from './exec-program.ts'
import { addMember } from './member-program.ts'
import { addMonitoring } from './monitoring-program.ts'
import type { ChangeOptions } from '../session/options.ts'
import { addOwn } from './playbook-program.ts'
import { addRecover } from './recover-program.ts'
import { keepRepeatedOptions } from './repeated-options.ts'
import { addRotateCerts, withoutMachines } from './rotate-certs-program.ts'
import { addSnapshot } from './snapshot-program.ts'
import { addSpace } from './space-program.ts'
import { addStatus } from './status-program.ts'

/** Declares all commands. Each one loads its code only when it is called. */
export function program(version: string, end: (code: number) => void): Command {
  const root = new Command('etcd-deploy')
    .description('Deploys and operates etcd clusters on plain Linux hosts over SSH.')
    .version(version, '-V, --version')
    .exitOverride()
    .showHelpAfterError('(etcd-deploy --help lists the commands)')
    .addHelpText(
      'after',
      examples(['up inventory.ts', 'status', 'plan --detailed-exitcode', 'snapshot save backup.db']),
    )

  changing(root.command('up'), ['up', 'up inventory.ts', 'up --yes --json'])
    .description('create the cluster, or change it to match the inventory')
    .argument('[inventory]', 'inventory file')
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../commands/up/command.ts')).up(withFile(options, file))),
    )

  withHostOptions(root.command('plan'), ['plan', 'plan inventory.ts --detailed-exitcode'])
    .description('show the changes that up would make, with diffs')
    .argument('[inventory]', 'inventory file')
    .option('--on <nodes>', 'show only the changes on these nodes (names, separated by commas)')
    .option('--detailed-exitcode', 'exit with code 4 if there are changes')
    .action(async (file: string | undefined, options: ChangeOptions & { detailedExitcode?: true }) =>
      end(await (await import('../commands/plan/command.ts')).plan(withFile(options, file))),
    )

  addStatus(root, end)

  changing(root.command('restart'), ['restart', 'restart inventory.ts --on node2'])
    .description('restart the members one at a time, the leader last')
    .argument('[inventory]', 'inventory file')
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../commands/restart/command.ts')).restart(withFile(options, file))),
    )

  changing(root.command('stop'), ['stop', 'stop inventory.ts --yes', 'stop --on node2'])
    .description('stop the cluster, or with --on some members; they start again when their hosts boot')
    .argument('[inventory]', 'inventory file')
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../commands/stop/command.ts')).stop(withFile(options, file))),
    )

  withHostOptions(root.command('start'), ['start', 'start inventory.ts', 'start --on node1,node2'])
    .description('start all stopped members at once, and wait until they are healthy')
    .argument('[inventory]', 'inventory file')
    .option(
      '--on <nodes>',
      'start only these nodes (names, separated by commas); the other hosts count only for the quorum',
    )
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../commands/start/command.ts')).start(withFile(options, file))),
    )

  abortable(
    allowingDowntime(
      withHostOptions(root.command('upgrade'), [
        'upgrade 3.6.16',
        'upgrade 3.6.16 -i prod.ts --yes',
        'upgrade',
        'upgrade --abort',
      ]),
    ),
  )
    .description('upgrade or downgrade etcd one member at a time, or roll back an unfinished upgrade')
    .argument(
      '[release]',
      'version of etcd (default: finish an interrupted upgrade, or use the version in an edited inventory)',
    )
    .option('--no-snapshot', noSnapshot)
    .action(async (release: string | undefined, options: OperationOptions) =>
      end(await (await import('../commands/upgrade/command.ts')).upgrade(release, options)),
    )

  addRotateCerts(root, end)
  addChangeIp(root, end)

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
      end(await (await import('../commands/tls-enable/command.ts')).tlsEnable(withFile(options, file))),
    )

  withHostOptions(root.command('down'), ['down', 'down inventory.ts --yes', 'down --without node3'])
    .description('remove the cluster from its hosts; its data is renamed, not deleted')
    .argument('[inventory]', 'inventory file')
    .option('--purge', 'delete the data, also older data that was renamed')
    .option(
      '--without <members>',
      'ignore these members (names or IDs, separated by commas), because their hosts are lost or not in the inventory',
    )
    .action(async (file: string | undefined, options: DownOptions) =>
      end(await (await import('../commands/down/command.ts')).down(withFile(options, file))),
    )

  addSnapshot(root, end)
  addRecover(root, end)
  addBackup(root, end)
  addSpace(root, end)
  addAdopt(root, end)
  addMonitoring(root, end)

  basic(root.command('endpoints'), [
    'endpoints',
    'endpoints --for etcdctl',
    'endpoints prod.ts --for kube-apiserver --client apiserver',
    'endpoints --for kubeadm --dir /etc/kubernetes/pki/etcd',
    'endpoints --for haproxy --listen 10.0.0.9',
    'endpoints --for dns --domain etcd.example.com',
  ])
    .description(
      'print the client URLs of the cluster, or with --for the settings of a client program, without connecting to the hosts',
    )
    .argument('[inventory]', 'inventory file')
    .addOption(new Option('--for <program>', 'print the settings of this program, ready to paste').choices(programs))
    .option(
      '--client <name>',
      'client certificate to use (default: for etcdctl the one of the admin, for others the one named like the program, or the only one)',
    )
    .option('--dir <dir>', 'directory of ca.crt, NAME.crt and NAME.key on the machine of the client')
    .option('--listen <address>', 'for haproxy: its address, with an optional port (default: 127.0.0.1:2379)')
    .option('--domain <domain>', 'for dns: the domain of the SRV records (default: the only DNS name in tls.sans)')
    .option('--json', 'print one JSON object')
    .action(async (file: string | undefined, options: EndpointsOptions) =>
      end(await (await import('../commands/endpoints/command.ts')).endpoints(withFile(options, file))),
    )

  addExec(root, end)
  addMember(root, end)
  addCerts(root, end)
  addOwn(root, end)
  addCompletion(root, end)
  keepRepeatedOptions(root)
  return root
}
