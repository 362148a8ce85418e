import { Command, Option } from 'commander'

import { addAdopt } from '../features/adoption/cli.ts'
import { addBackup } from '../features/backups/cli.ts'
import { addCerts } from '../features/certificates/certs/cli.ts'
import { addChangeIp } from '../features/addresses/cli.ts'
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
import { programs } from '../features/clients/endpoints/client-settings.ts'
import type { OperationOptions } from '../session/operation/run.ts'
import type { EndpointsOptions } from '../features/clients/endpoints/command.ts'
import type { TlsEnableOptions } from '../features/certificates/tls-enable/command.ts'
import type { DownOptions } from '../features/cluster/down/command.ts'
import { addExec } from '../features/exec/cli.ts'
import { addMember } from '../features/members/cli.ts'
import { addMonitoring } from '../features/monitoring/cli.ts'
import type { ChangeOptions } from '../session/options.ts'
import { addOwn } from './playbook-program.ts'
import { addRecover } from '../features/recovery/cli.ts'
import { keepRepeatedOptions } from './repeated-options.ts'
import { addRotateCerts, withoutMachines } from '../features/certificates/rotate/cli.ts'
import { addSnapshot } from '../features/backups/snapshot/cli.ts'
import { addSpace } from '../features/space/cli.ts'
import { addStatus } from '../features/status/cli.ts'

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
      end(await (await import('../features/cluster/up/command.ts')).up(withFile(options, file))),
    )

  withHostOptions(root.command('plan'), ['plan', 'plan inventory.ts --detailed-exitcode'])
    .description('show the changes that up would make, with diffs')
    .argument('[inventory]', 'inventory file')
    .option('--on <nodes>', 'show only the changes on these nodes (names, separated by commas)')
    .option('--detailed-exitcode', 'exit with code 4 if there are changes')
    .action(async (file: string | undefined, options: ChangeOptions & { detailedExitcode?: true }) =>
      end(await (await import('../features/cluster/plan/command.ts')).plan(withFile(options, file))),
    )

  addStatus(root, end)

  changing(root.command('restart'), ['restart', 'restart inventory.ts --on node2'])
    .description('restart the members one at a time, the leader last')
    .argument('[inventory]', 'inventory file')
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../features/cluster/restart/command.ts')).restart(withFile(options, file))),
    )

  changing(root.command('stop'), ['stop', 'stop inventory.ts --yes', 'stop --on node2'])
    .description('stop the cluster, or with --on some members; they start again when their hosts boot')
    .argument('[inventory]', 'inventory file')
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../features/cluster/stop/command.ts')).stop(withFile(options, file))),
    )

  withHostOptions(root.command('start'), ['start', 'start inventory.ts', 'start --on node1,node2'])
    .description('start all stopped members at once, and wait until they are healthy')
    .argument('[inventory]', 'inventory file')
    .option(
      '--on <nodes>',
      'start only these nodes (names, separated by commas); the other hosts count only for the quorum',
    )
    .action(async (file: string | undefined, options: ChangeOptions) =>
      end(await (await import('../features/cluster/start/command.ts')).start(withFile(options, file))),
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
      end(await (await import('../features/upgrade/command.ts')).upgrade(release, options)),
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
      end(await (await import('../features/certificates/tls-enable/command.ts')).tlsEnable(withFile(options, file))),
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
      end(await (await import('../features/cluster/down/command.ts')).down(withFile(options, file))),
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
      end(await (await import('../features/clients/endpoints/command.ts')).endpoints(withFile(options, file))),
    )

  addExec(root, end)
  addMember(root, end)
  addCerts(root, end)
  addOwn(root, end)
  addCompletion(root, end)
  keepRepeatedOptions(root)
  return root
}
