import { join } from 'node:path'

import { hostOutput, labHost } from '../../lab/lab.ts'
import { copyPackages } from '../debian-packages.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, printed, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa } from '../openssl-ca.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'

const ssl = '/etc/ssl/etcd'

/** Debian's package, with the settings where it expects them. The package itself sets name and data directory. */
export const debian: UnmanagedKind = {
  async build(hosts) {
    const ca = await newOpensslCa('/CN=etcd CA', 3650)
    const urlOf = (host: (typeof hosts)[number], port: number) => `https://${labHost(host).address}:${port}`
    const initialCluster = hosts.map((host) => `${host}=${urlOf(host, 2380)}`).join(',')
    await Promise.all(
      hosts.map(async (host, index) => {
        const packages = await copyPackages(host, ['etcd-client', 'etcd-server'])
        // The new package has started a cluster of one member.
        await hostOutput(host, `dpkg -i ${packages.join(' ')} && systemctl stop etcd && rm -r /var/lib/etcd/default`)
        const names = [host, 'localhost', labHost(host).address, '127.0.0.1']
        const { cert, key } = await ca.issue(host, { subject: `/CN=${host}`, names, days: 3650 })
        await copyFiles(host, { [`${ssl}/ca.crt`]: ca.cert, [`${ssl}/etcd.crt`]: cert })
        await copyFiles(host, { [`${ssl}/etcd.key`]: key }, '600')
        await hostOutput(host, `chown etcd: ${ssl}/etcd.key`)
        if (index === 0) await copyFiles(host, { [`${ssl}/ca.key`]: ca.key }, '600')
        const settings = {
          ETCD_LISTEN_PEER_URLS: urlOf(host, 2380),
          ETCD_LISTEN_CLIENT_URLS: `${urlOf(host, 2379)},https://127.0.0.1:2379`,
          ETCD_INITIAL_ADVERTISE_PEER_URLS: urlOf(host, 2380),
          ETCD_ADVERTISE_CLIENT_URLS: urlOf(host, 2379),
          ETCD_INITIAL_CLUSTER: initialCluster,
          ...tlsSettings,
        }
        await writeFiles(host, { '/etc/default/etcd': settingsText(settings, '"') })
        await startUnit(host, 'etcd')
      }),
    )
    const { cert, key } = await ca.issue('client', { subject: '/CN=client', usage: 'clientAuth', days: 3650 })
    const cluster = { endpoints: hosts.map((host) => urlOf(host, 2379)), tls: { ca: ca.cert, cert, key } }
    await untilAnswering(cluster)
    return {
      ...cluster,
      later: {
        'apt upgrade': async (host) => {
          await copyFiles(host, { '/root/upgrade.sh': join(import.meta.dirname, 'debian.sh') })
          return printed(host, 'sh /root/upgrade.sh')
        },
        // Deletes /var/lib/etcd even while another unit uses it. `apt-mark hold` prevents `apt-get purge -y` and upgrades, but neither
        // a purge that is confirmed by hand nor `dpkg --purge`.
        'apt purge': async (host) => printed(host, 'apt-get purge -y etcd-server'),
      },
    }
  },
}

const tlsSettings = {
  ETCD_CLIENT_CERT_AUTH: 'true',
  ETCD_TRUSTED_CA_FILE: `${ssl}/ca.crt`,
  ETCD_CERT_FILE: `${ssl}/etcd.crt`,
  ETCD_KEY_FILE: `${ssl}/etcd.key`,
  ETCD_PEER_CLIENT_CERT_AUTH: 'true',
  ETCD_PEER_TRUSTED_CA_FILE: `${ssl}/ca.crt`,
  ETCD_PEER_CERT_FILE: `${ssl}/etcd.crt`,
  ETCD_PEER_KEY_FILE: `${ssl}/etcd.key`,
}
