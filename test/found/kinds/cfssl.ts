import { mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { cfsslCa } from '../../integration/support/foreign-ca.ts'
import { hostOutput, labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { preparePkiTools } from '../../lab/releases/pki-tools.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'

const pki = '/etc/kubernetes/pki/etcd'

/**
 * A guide with cfssl: the server certificate is not valid for clients, so that etcd's gateway cannot work. All hosts have all files of
 * the CA, in a directory that kubeadm also uses. etcd runs as a user whose group is `adm`.
 */
export const cfssl: UnmanagedKind = {
  async build(hosts) {
    const tools = await preparePkiTools()
    if ('reason' in tools) throw new LabError(`cfssl: ${tools.reason}`)
    const addresses = hosts.map((host) => labHost(host).address)
    const ca = await cfsslCa(tools, mkdtempSync(join(tmpdir(), 'found-cfssl-')), { algo: 'rsa', size: 2048 })
    await ca.server('server', ['127.0.0.1', ...addresses])
    await ca.member('peer', ['127.0.0.1', ...addresses])
    const client = await ca.client('client')
    const folder = dirname(ca.cert)
    const files = Object.fromEntries(readdirSync(folder).map((name) => [join(pki, name), join(folder, name)]))
    const initialCluster = addresses.map((address, index) => `master${index + 1}=https://${address}:2380`).join(',')
    await Promise.all(
      hosts.map(async (host, index) => {
        await installRelease(host, labRelease['3.4'], '/opt/etcd')
        await hostOutput(host, account)
        await copyFiles(host, files, '400')
        await hostOutput(host, `chown -R etcd:adm ${pki}`)
        const variables = {
          DATA_DIR: '/data/etcd',
          HOST_NAME: `master${index + 1}`,
          HOST_IP: labHost(host).address,
          CLUSTER: initialCluster,
          CLUSTER_STATE: 'new',
          TOKEN: 'ea8cfe2bfe85b7e6c66fe190f9225838',
        }
        await writeFiles(host, {
          '/etc/etcd/etcd.conf': settingsText(variables),
          '/lib/systemd/system/etcd.service': unit,
          '/etc/profile.d/etcd.sh': 'export PATH=$PATH:/opt/etcd\n',
        })
        await startUnit(host, 'etcd')
      }),
    )
    const cluster = {
      endpoints: addresses.map((address) => `https://${address}:2379`),
      tls: { ca: ca.cert, ...client },
    }
    await untilAnswering(cluster)
    return cluster
  },
}

const account = `useradd etcd && usermod -g adm -s /usr/sbin/nologin etcd
mkdir -p /data/etcd /etc/etcd && chmod 740 /data/etcd && chown etcd:adm /data/etcd /etc/etcd`

const flags = [
  '--data-dir ${DATA_DIR}',
  '--name ${HOST_NAME}',
  '--initial-advertise-peer-urls https://${HOST_IP}:2380',
  '--listen-peer-urls https://${HOST_IP}:2380',
  '--advertise-client-urls https://${HOST_IP}:2379',
  '--listen-client-urls https://127.0.0.1:2379,https://${HOST_IP}:2379',
  '--listen-metrics-urls=http://127.0.0.1:2381',
  '--initial-cluster ${CLUSTER}',
  '--initial-cluster-state ${CLUSTER_STATE}',
  '--initial-cluster-token ${TOKEN}',
  '--client-cert-auth',
  `--trusted-ca-file=${pki}/ca.pem`,
  `--cert-file=${pki}/server.pem`,
  `--key-file=${pki}/server-key.pem`,
  '--peer-client-cert-auth',
  `--peer-trusted-ca-file=${pki}/ca.pem`,
  `--peer-cert-file=${pki}/peer.pem`,
  `--peer-key-file=${pki}/peer-key.pem`,
]

const unit = `[Unit]
Description=etcd
After=network.target network-online.target
Wants=network-online.target

[Service]
Type=notify
WorkingDirectory=/data/etcd
EnvironmentFile=-/etc/etcd/etcd.conf
User=etcd
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /opt/etcd/etcd \\
  ${flags.join(' \\\n  ')}"
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`
