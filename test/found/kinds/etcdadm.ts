import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, printed, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa, type OpensslCa } from '../openssl-ca.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'
import { untilDone } from '../until-done.ts'

const pki = '/etc/etcd/pki'
const days = 365

/**
 * The files that `etcdadm init` and `etcdadm join` leave (https://github.com/kubernetes-sigs/etcdadm, retired). Early members have an
 * old ETCD_INITIAL_CLUSTER, because the others joined later.
 */
export const etcdadm: UnmanagedKind = {
  async build(hosts) {
    const ca = await newOpensslCa('/CN=etcd', 3650)
    const { cert, key } = await ca.issue('client', {
      subject: '/O=system:masters/CN=client',
      usage: 'clientAuth',
      days,
    })
    const tls = { ca: ca.cert, cert, key }
    await Promise.all(hosts.map(async (host) => install(host, ca)))
    for (const [index, host] of hosts.entries()) {
      const [first = host] = hosts
      if (index > 0)
        await untilDone(async () =>
          hostOutput(first, `/opt/bin/etcdctl.sh member add ${host} --peer-urls=${peerUrl(host)}`),
        )
      const members = hosts.slice(0, index + 1)
      await writeFiles(host, { '/etc/etcd/etcd.env': settingsText(settings(host, members)) }, '600')
      await startUnit(host, 'etcd')
      await untilAnswering({ endpoints: [clientUrl(host)], tls })
    }
    return {
      endpoints: hosts.map(clientUrl),
      tls,
      later: { 'etcdadm reset': async (host) => printed(host, reset(peerUrl(host))) },
    }
  },
}

async function install(host: NodeName, ca: OpensslCa): Promise<void> {
  await installRelease(host, '3.5.30', '/opt/bin')
  const { address } = labHost(host)
  const masters = '/O=system:masters'
  const certificates = {
    server: { subject: `/CN=${host}`, names: [host, address, '127.0.0.1'], days },
    peer: { subject: `/CN=${host}`, names: [host, address], days },
    'etcdctl-etcd-client': { subject: `${masters}/CN=${host}-etcdctl`, usage: 'clientAuth', days },
    'apiserver-etcd-client': { subject: `${masters}/CN=${host}-kube-apiserver-etcd-client`, usage: 'clientAuth', days },
  } as const
  const files: Record<string, string> = { [`${pki}/ca.crt`]: ca.cert }
  const keys: Record<string, string> = { [`${pki}/ca.key`]: ca.key }
  for (const [name, wanted] of Object.entries(certificates)) {
    const pair = await ca.issue(`${host}-${name}`, wanted)
    files[`${pki}/${name}.crt`] = pair.cert
    keys[`${pki}/${name}.key`] = pair.key
  }
  await copyFiles(host, files)
  await copyFiles(host, keys, '600')
  await writeFiles(host, { '/etc/systemd/system/etcd.service': unit })
  await writeFiles(host, { '/etc/etcd/etcdctl.env': etcdctlSettings }, '600')
  await writeFiles(host, { '/opt/bin/etcdctl.sh': etcdctlScript }, '755')
}

function settings(host: NodeName, members: readonly NodeName[]): Record<string, string> {
  return {
    ETCD_NAME: host,
    ETCD_INITIAL_CLUSTER: members.map((member) => `${member}=${peerUrl(member)}`).join(','),
    ...(members.length === 1 ? { ETCD_INITIAL_CLUSTER_TOKEN: 'bf0c1d2e' } : {}),
    ETCD_INITIAL_CLUSTER_STATE: members.length === 1 ? 'new' : 'existing',
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl(host),
    ETCD_LISTEN_PEER_URLS: peerUrl(host),
    ETCD_CLIENT_CERT_AUTH: 'true',
    ETCD_PEER_CERT_FILE: `${pki}/peer.crt`,
    ETCD_PEER_KEY_FILE: `${pki}/peer.key`,
    ETCD_PEER_TRUSTED_CA_FILE: `${pki}/ca.crt`,
    ETCD_ADVERTISE_CLIENT_URLS: clientUrl(host),
    ETCD_LISTEN_CLIENT_URLS: `${clientUrl(host)},https://127.0.0.1:2379`,
    ETCD_PEER_CLIENT_CERT_AUTH: 'true',
    ETCD_CERT_FILE: `${pki}/server.crt`,
    ETCD_KEY_FILE: `${pki}/server.key`,
    ETCD_TRUSTED_CA_FILE: `${pki}/ca.crt`,
    ETCD_DATA_DIR: '/var/lib/etcd',
    ETCD_STRICT_RECONFIG_CHECK: 'true',
    GOMAXPROCS: '2',
  }
}

/** Only what matters for an adoption. */
const unit = `[Service]
Type=notify
EnvironmentFile=/etc/etcd/etcd.env
ExecStart=/opt/bin/etcd
Restart=on-failure
Nice=-10

[Install]
WantedBy=multi-user.target
`

const etcdctlSettings = `export ETCDCTL_API=3
export ETCDCTL_CACERT=${pki}/ca.crt
export ETCDCTL_CERT=${pki}/etcdctl-etcd-client.crt
export ETCDCTL_KEY=${pki}/etcdctl-etcd-client.key
export ETCDCTL_DIAL_TIMEOUT=3s
`

const etcdctlScript = `#!/bin/sh
. /etc/etcd/etcdctl.env
/opt/bin/etcdctl "$@"
`

/** The steps of `etcdadm reset`: it removes the member only while its own unit runs, but always deletes all files. */
function reset(peer: string): string {
  const files = [
    pki,
    '/var/lib/etcd',
    '/etc/systemd/system/etcd.service',
    '/etc/etcd/etcd.env',
    '/etc/etcd/etcdctl.env',
  ]
  return `if systemctl is-active etcd; then
  id=$(/opt/bin/etcdctl.sh member list | grep -F ${peer} | cut -d, -f1)
  /opt/bin/etcdctl.sh member remove "$id"
fi
systemctl disable --now etcd
rm -rf ${files.join(' ')} /opt/bin/etcd /opt/bin/etcdctl /opt/bin/etcdctl.sh`
}

function clientUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2379`
}

function peerUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2380`
}
