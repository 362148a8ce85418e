import { hostOutput, labHost } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa } from '../openssl-ca.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'

const home = '/usr/local/etcd'

/**
 * A guide for Kubernetes with flannel: everything is below /usr/local/etcd, all members share one certificate, and the flags come from
 * variables that etcd itself does not read. Flannel keeps its network in keys of the v2 API.
 */
export const usrLocalEtcd: UnmanagedKind = {
  async build(hosts) {
    const ca = await newOpensslCa('/C=CN/O=example/CN=ca.example', 3650)
    const addresses = hosts.map((host) => labHost(host).address)
    const shared = await ca.issue('etcd', { subject: '/CN=etcd', names: [...addresses, '127.0.0.1'], days: 3650 })
    const members = addresses.map((address, index) => `etcd0${index + 1}=https://${address}:2380`)
    await Promise.all(
      hosts.map(async (host, index) => {
        const { address } = labHost(host)
        await installRelease(host, labRelease['3.3'], `${home}/bin`)
        await copyFiles(host, {
          [`${home}/ssl/cacert.pem`]: ca.cert,
          [`${home}/ssl/etcd.crt`]: shared.cert,
          [`${home}/ssl/etcd.key`]: shared.key,
        })
        const variables = {
          YETCD_NAME: `etcd0${index + 1}`,
          YETCD_LISTEN_PEER_URLS: `https://${address}:2380`,
          YETCD_LISTEN_CLIENT_URLS: `https://${address}:2379,https://127.0.0.1:2379`,
          YETCD_INITIAL_ADVERTISE_PEER_URLS: `https://${address}:2380`,
          YETCD_ADVERTISE_CLIENT_URLS: `https://${address}:2379`,
          YETCD_INITIAL_CLUSTER_TOKEN: 'k8s-etcd-cluster',
          YETCD_INITIAL_CLUSTER: members.join(','),
          YETCD_CLUSTER_STATE: 'new',
          YETCD_TRUSTED_CA_FILE: `${home}/ssl/cacert.pem`,
          YETCD_CERT_FILE: `${home}/ssl/etcd.crt`,
          YETCD_KEY_FILE: `${home}/ssl/etcd.key`,
          YETCD_DATA_DIR: `${home}/data/data.etcd`,
        }
        await writeFiles(host, {
          [`${home}/conf/etcd.conf`]: settingsText(variables, '"'),
          '/lib/systemd/system/etcd.service': unit,
        })
        await startUnit(host, 'etcd')
      }),
    )
    const tls = { ca: ca.cert, cert: shared.cert, key: shared.key }
    const cluster = { endpoints: addresses.map((address) => `https://${address}:2379`), tls }
    await untilAnswering(cluster)
    const [first] = hosts
    if (first !== undefined) await hostOutput(first, setNetwork)
    return cluster
  },
}

const flags = {
  name: 'NAME',
  'initial-advertise-peer-urls': 'INITIAL_ADVERTISE_PEER_URLS',
  'listen-peer-urls': 'LISTEN_PEER_URLS',
  'listen-client-urls': 'LISTEN_CLIENT_URLS',
  'advertise-client-urls': 'ADVERTISE_CLIENT_URLS',
  'initial-cluster-token': 'INITIAL_CLUSTER_TOKEN',
  'initial-cluster': 'INITIAL_CLUSTER',
  'initial-cluster-state': 'CLUSTER_STATE',
  'trusted-ca-file': 'TRUSTED_CA_FILE',
  'cert-file': 'CERT_FILE',
  'key-file': 'KEY_FILE',
  'peer-trusted-ca-file': 'TRUSTED_CA_FILE',
  'peer-cert-file': 'CERT_FILE',
  'peer-key-file': 'KEY_FILE',
  'data-dir': 'DATA_DIR',
}

const unit = `[Unit]
Description=Etcd server
After=network-online.target
Wants=network-online.target

[Service]
EnvironmentFile=${home}/conf/etcd.conf
Type=notify
ExecStart=${home}/bin/etcd --client-cert-auth --peer-client-cert-auth \\
${Object.entries(flags)
  .map(([flag, variable]) => `--${flag} \${YETCD_${variable}}`)
  .join(' \\\n')}
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

/** etcdctl 3.3 uses the v2 API by default. */
const setNetwork = `${home}/bin/etcdctl --endpoints https://127.0.0.1:2379 --ca-file ${home}/ssl/cacert.pem \\
  --cert-file ${home}/ssl/etcd.crt --key-file ${home}/ssl/etcd.key \\
  set /coreos.com/network/config '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}'`
