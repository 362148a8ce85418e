import { globSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { expectDone } from '../../integration/support/run-events.ts'
import type { Site } from '../../integration/support/site.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const convert = ['--convert', '--yes']

export const adoptOperations: readonly Operation[] = [
  {
    command: 'adopt',
    variant: 'convert',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      // The certificate of these clients is valid all the time, but `pki/` disappears with our files.
      const clients = await cluster.clients()
      await disguise(cluster.site)
      return { args: convert, clients: () => Promise.resolve(clients), end: forgetAdoption }
    },
  },
  {
    command: 'adopt',
    variant: 'take back without pki/',
    // The next step of the manual, a new CA, would lock out the clients of the trial.
    leavesAttention: 'pki/ lacks the key of the CA, so members get no new certificates',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      const clients = await cluster.clients()
      rmSync(cluster.site.pki, { recursive: true })
      return {
        args: [...convert, '--allow-access-changes'],
        clients: () => Promise.resolve(clients),
        async end() {
          await Promise.all(hosts.map((host) => hostOutput(host, 'rm /var/lib/etcd-deploy/etcd/taken-back.json')))
        },
      }
    },
  },
  {
    command: 'adopt',
    variant: 'revert',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      await disguise(cluster.site)
      await expectDone(cluster.site.run(['adopt', ...convert, '--no-snapshot']))
      return {
        args: ['--revert', 'node2', '--yes'],
        async end() {
          await expectDone(cluster.site.run(['adopt', ...convert, '--no-snapshot']))
          await forgetAdoption()
        },
      }
    },
  },
]

const script = readFileSync(join(import.meta.dirname, 'disguise.sh'), 'utf8')

/** Lets the cluster of the site run as if another tool had set it up. */
async function disguise(site: Site): Promise<void> {
  const key = globSync(join(site.pki, 'test/*/ca.key')).toSorted().at(-1) ?? ''
  await Promise.all(hosts.map((host) => hostOutput(host, 'sh -e', script)))
  for (const [name, path] of Object.entries({ 'ca.key': key, 'ca.crt': key.replace(/key$/, 'crt') }))
    await hostOutput('node1', `umask 077; cat >/etc/found/tls/${name}`, readFileSync(path, 'utf8'))
  rmSync(site.pki, { recursive: true })
  await hostOutput(
    'node1',
    'for _ in $(seq 100); do ! etcdctl endpoint health --cluster || exit 0; sleep 0.3; done; exit 1',
  )
}

/** Deletes what is kept for `adopt --revert`, so that the next operation finds a usual cluster. */
async function forgetAdoption(): Promise<void> {
  const files =
    '/usr/bin/etcdctl /etc/found /opt/found /var/lib/etcd-deploy/etcd/adopted /etc/systemd/system/found.service* /etc/systemd/system/*/found.service'
  await Promise.all(hosts.map((host) => hostOutput(host, `rm -rf ${files} && systemctl daemon-reload`)))
}
