import { expect, onTestFinished, test } from 'vitest'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { newCluster } from '../support/new-cluster.ts'
import { installEtcdctl, installPackages, members, settingsFor } from './programs.ts'

/** dnsmasq reads no zone files. */
function forDnsmasq(zone: string): string {
  return zone
    .replaceAll(/^(\S+)\. \d+ IN SRV (\d+) (\d+) (\d+) (\S+)\.$/gm, 'srv-host=$1,$5,$4,$2,$3')
    .replaceAll(/^(\S+)\. \d+ IN A (\S+)$/gm, 'host-record=$1,$2')
}

test.runIf(debianMissing() === undefined)(
  'etcdctl of each release finds the members by the printed records',
  { timeout: 600_000 },
  async () => {
    const site = await newCluster(members, { tls: { sans: ['etcd.lab.test', '*.etcd.lab.test'] } })
    onTestFinished(async () => {
      site.remove()
      await labReset(['node1'])
    })
    await installPackages('node1', ['dnsmasq-base'])
    const start = `cat >/etc/dnsmasq.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf
      dnsmasq --no-resolv --local=/test/ --bind-interfaces --listen-address=127.0.0.1`
    await hostOutput('node1', start, forDnsmasq(await settingsFor(site, 'dns')))
    // Without records, etcdctl would use the member on its own host.
    await hostOutput('node1', 'iptables -A OUTPUT -p tcp -d 127.0.0.1 --dport 2379 -j DROP')
    for (const { version } of (await prepareReleases()).ready) {
      const etcdctl = `${await installEtcdctl('node1', version)} --cacert ca.crt --cert admin.crt --key admin.key`
      for (const insecure of [true, false]) {
        const flags = `--discovery-srv etcd.lab.test --insecure-discovery=${insecure}`
        const answer = await hostOutput('node1', `cd /etc/etcd-admin; ${etcdctl} ${flags} put a b 2>&1 || :`)
        expect.soft(answer, `${version} ${flags}`).toMatch(/^OK$/m)
      }
    }
  },
)
