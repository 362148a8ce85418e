import { hostOutput, labHost } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa } from '../openssl-ca.ts'
import { untilAnswering } from '../until-answering.ts'

export const pigstyRootPassword = 'Etcd.Root'

/** The user of one PostgreSQL cluster, with a role of the same name. */
export const pigstyUser = { name: 'pg-meta', password: 'of-pg-meta', prefix: '/pg/pg-meta/' }

/**
 * Like Pigsty: a YAML file, one certificate for clients and peers, and a CA whose key is on no host. Clients need a certificate, but log in
 * by password, as there is no client-cert-auth.
 */
export function pigsty(version = usualRelease): UnmanagedKind {
  return {
    async build(hosts) {
      const members = hosts.map((host, index) => ({ host, name: `etcd-${index + 1}`, address: labHost(host).address }))
      const peers = members.map(({ name, address }) => `${name}=https://${address}:2380`).join(',')
      const ca = await newOpensslCa('/O=pigsty/OU=ca/CN=pigsty-ca', 36_500)
      await Promise.all(
        members.map(async ({ host, name, address }) => {
          const names = ['127.0.0.1', 'localhost', address, name]
          const pair = await ca.issue(name, { subject: `/O=pigsty/OU=etcd/CN=${name}`, names, days: 7300 })
          await installRelease(host, version, '/usr/bin')
          await copyFiles(host, { '/etc/etcd/ca.crt': ca.cert, '/etc/etcd/server.crt': pair.cert })
          await copyFiles(host, { '/etc/etcd/server.key': pair.key }, '600')
          await writeFiles(host, {
            '/etc/etcd/etcd.conf': JSON.stringify(settings(name, address, peers), undefined, 2),
            '/etc/systemd/system/etcd.service': unit,
          })
          await hostOutput(host, prepareHost)
          await startUnit(host, 'etcd')
        }),
      )
      const client = await ca.issue('pg-meta-1', { subject: '/O=pigsty/OU=pgsql/CN=pg-meta-1', days: 7300 })
      const endpoints = members.map(({ address }) => `https://${address}:2379`)
      const cluster = { endpoints, tls: { ca: ca.cert, ...client }, caKey: ca.key }
      await untilAnswering(cluster)
      await hostOutput(hosts[0] ?? 'node1', 'sh -e', enableAuth)
      return cluster
    },
  }
}

function settings(name: string, address: string, peers: string): object {
  const files = {
    'cert-file': '/etc/etcd/server.crt',
    'key-file': '/etc/etcd/server.key',
    'trusted-ca-file': '/etc/etcd/ca.crt',
  }
  return {
    name,
    'data-dir': '/data/etcd',
    'initial-cluster': peers,
    'initial-cluster-token': 'etcd',
    'initial-advertise-peer-urls': `https://${address}:2380`,
    'listen-peer-urls': `https://${address}:2380`,
    'listen-client-urls': `https://${address}:2379,https://127.0.0.1:2379`,
    'advertise-client-urls': `https://${address}:2379`,
    'quota-backend-bytes': 8 * 2 ** 30,
    'auto-compaction-mode': 'periodic',
    'auto-compaction-retention': '24h',
    'client-transport-security': files,
    'peer-transport-security': files,
  }
}

const unit = `[Service]
Type=notify
User=etcd
WorkingDirectory=/data/etcd
ExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf
Restart=on-failure

[Install]
WantedBy=multi-user.target
`

const prepareHost = `useradd --system etcd && mkdir -p /data && install -d -m 700 -o etcd -g etcd /data/etcd &&
  chown -R etcd: /etc/etcd && chmod 750 /etc/etcd`

const enableAuth = `export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
export ETCDCTL_CERT=/etc/etcd/server.crt ETCDCTL_KEY=/etc/etcd/server.key
etcdctl role add ${pigstyUser.name}
etcdctl role grant-permission ${pigstyUser.name} --prefix readwrite ${pigstyUser.prefix}
etcdctl user add ${pigstyUser.name}:${pigstyUser.password}
etcdctl user grant-role ${pigstyUser.name} ${pigstyUser.name}
etcdctl user add root:${pigstyRootPassword}
etcdctl auth enable
`
