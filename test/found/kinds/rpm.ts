import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa } from '../openssl-ca.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'
import { untilDone } from '../until-done.ts'

/**
 * The files of the package of RHEL 7 on a Debian host. All members have the package's name `default`: etcd allows that if they join one
 * after the other. The unit gives three settings twice, as variables and as flags, which etcd 3.4 and newer refuse.
 */
export const rpm: UnmanagedKind = {
  async build(hosts) {
    const ca = await newOpensslCa('/CN=etcd-signer', 1825)
    const { cert, key } = await ca.issue('client', { subject: '/CN=client', usage: 'clientAuth', days: 1825 })
    const tls = { ca: ca.cert, cert, key }
    const [first] = hosts
    for (const [index, host] of hosts.entries()) {
      const { address } = labHost(host)
      await installRelease(host, labRelease['3.3'], '/usr/bin')
      const names = [host, address, '127.0.0.1', 'localhost']
      const pair = await ca.issue(host, { subject: `/CN=${host}`, names, days: 1825 })
      await copyFiles(host, { '/etc/etcd/ca.crt': ca.cert, '/etc/etcd/server.crt': pair.cert })
      await copyFiles(host, { '/etc/etcd/server.key': pair.key }, '600')
      if (host === first)
        await copyFiles(host, { '/etc/etcd/ca/ca.crt': ca.cert, '/etc/etcd/ca/ca.key': ca.key }, '600')
      else if (first !== undefined) await untilDone(async () => hostOutput(first, add(host)))
      await writeFiles(host, {
        '/etc/etcd/etcd.conf': settingsText(settings(host, hosts.slice(0, index)), '"'),
        '/usr/lib/systemd/system/etcd.service': unit,
      })
      await hostOutput(host, account)
      await startUnit(host, 'etcd')
      await untilAnswering({ endpoints: [clientUrl(host)], tls })
    }
    return { endpoints: hosts.map(clientUrl), tls }
  },
}

const account = `useradd --system --home-dir /var/lib/etcd --shell /sbin/nologin etcd
install -d -o etcd -g etcd -m 755 /var/lib/etcd && chown etcd: /etc/etcd/server.key`

function settings(host: NodeName, earlier: readonly NodeName[]): Record<string, string> {
  const others = earlier.map((each) => `${each}=${peerUrl(each)}`)
  return {
    ETCD_DATA_DIR: '/var/lib/etcd/default.etcd',
    ETCD_LISTEN_PEER_URLS: peerUrl(host),
    ETCD_LISTEN_CLIENT_URLS: `${clientUrl(host)},https://127.0.0.1:2379`,
    ETCD_NAME: 'default',
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl(host),
    ETCD_ADVERTISE_CLIENT_URLS: clientUrl(host),
    ETCD_INITIAL_CLUSTER: [...others, `default=${peerUrl(host)}`].join(','),
    ETCD_INITIAL_CLUSTER_TOKEN: 'etcd-cluster',
    ETCD_INITIAL_CLUSTER_STATE: earlier.length === 0 ? 'new' : 'existing',
    ETCD_CERT_FILE: '/etc/etcd/server.crt',
    ETCD_KEY_FILE: '/etc/etcd/server.key',
    ETCD_CLIENT_CERT_AUTH: 'true',
    ETCD_TRUSTED_CA_FILE: '/etc/etcd/ca.crt',
    ETCD_PEER_CERT_FILE: '/etc/etcd/server.crt',
    ETCD_PEER_KEY_FILE: '/etc/etcd/server.key',
    ETCD_PEER_CLIENT_CERT_AUTH: 'true',
    ETCD_PEER_TRUSTED_CA_FILE: '/etc/etcd/ca.crt',
  }
}

function add(host: NodeName): string {
  const identity = '--cacert /etc/etcd/ca.crt --cert /etc/etcd/server.crt --key /etc/etcd/server.key'
  return `ETCDCTL_API=3 etcdctl --endpoints https://127.0.0.1:2379 ${identity} member add ${host} --peer-urls=${peerUrl(host)}`
}

const flags = { name: 'ETCD_NAME', 'data-dir': 'ETCD_DATA_DIR', 'listen-client-urls': 'ETCD_LISTEN_CLIENT_URLS' }
const doubled = Object.entries(flags).map(([flag, variable]) => `--${flag}=\\"\${${variable}}\\"`)

const unit = `[Unit]
Description=etcd
After=network.target network-online.target
Wants=network-online.target

[Service]
Type=notify
WorkingDirectory=/var/lib/etcd/
EnvironmentFile=-/etc/etcd/etcd.conf
User=etcd
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd ${doubled.join(' ')}"
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

function clientUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2379`
}

function peerUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2380`
}
