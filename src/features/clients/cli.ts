import { Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { withInventoryOptions, withFile } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'
import { programs } from './endpoints/client-settings.ts'

export function addEndpoints(root: Command, end: (code: ExitCode) => void): void {
  const endpoints = declareCommand(root, 'endpoints', {
    kind: 'reads',
    needs: 'the inventory',
    listed: { group: 'Operate', position: 100, summary: 'print the client URLs, or the settings of a client program' },
  })
  withInventoryOptions(endpoints, [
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
    .option(
      '--user <name>',
      'user with a password from auth.users (default: the one named like the client or the program)',
    )
    .option('--dir <dir>', 'directory of ca.crt, NAME.crt and NAME.key on the machine of the client')
    .option('--listen <address>', 'for haproxy: its address, with an optional port (default: 127.0.0.1:2379)')
    .option('--domain <domain>', 'for dns: the domain of the SRV records (default: the only DNS name in tls.sans)')
    .option('--json', 'print one JSON object')
    .action(async (file, options) =>
      end(await (await import('./endpoints/command.ts')).printEndpoints(withFile(options, file))),
    )
}
