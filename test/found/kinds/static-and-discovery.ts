import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedCluster, UnmanagedKind } from '../found.ts'
import { installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'

const token = '5c007a14875d53d9bf0ef5a6fc0257c817f0fb83'

/** A guide without TLS, whose directories also hold the programs and settings of Kubernetes. */
export const staticAndDiscovery: UnmanagedKind = { build: async (hosts) => build(hosts) }

/** The members find each other with a discovery service, which no longer exists afterwards. */
export const discovery: UnmanagedKind = {
  async build(hosts) {
    const [first] = hosts
    if (first === undefined) throw new Error('no host')
    const url = `http://${labHost(first).address}:4379`
    await installRelease(first, labRelease['3.3'], '/root/discovery')
    await hostOutput(
      first,
      `systemd-run --unit=discovery /root/discovery/etcd --data-dir /root/discovery/data --listen-client-urls ${url} \\
         --advertise-client-urls ${url} --listen-peer-urls http://127.0.0.1:4380
       until /root/discovery/etcdctl --endpoints ${url} set /discovery/${token}/_config/size ${hosts.length}; do sleep 0.2; done`,
    )
    const cluster = await build(hosts, `${url}/v2/keys/discovery/${token}`)
    await hostOutput(first, 'systemctl stop discovery && rm -r /root/discovery')
    return cluster
  },
}

async function build(hosts: readonly NodeName[], discoveryUrl?: string): Promise<UnmanagedCluster> {
  const members = hosts.map((host, index) => ({ host, name: `etcd${index + 1}`, address: labHost(host).address }))
  const initialCluster = members.map(({ name, address }) => `${name}=http://${address}:2380`).join(',')
  await Promise.all(
    members.map(async ({ host, name, address }) => {
      await installRelease(host, labRelease['3.3'], '/opt/kubernetes/bin')
      const variables = {
        ETCD_NAME: name,
        ETCD_DATA_DIR: '/data/etcd',
        ETCD_LISTEN_CLIENT_URLS: `http://${address}:2379,http://127.0.0.1:2379`,
        ETCD_LISTEN_PEER_URLS: `http://${address}:2380`,
        ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${address}:2380`,
        ...(discoveryUrl === undefined
          ? {
              ETCD_INITIAL_CLUSTER: initialCluster,
              ETCD_INITIAL_CLUSTER_STATE: 'new',
              ETCD_INITIAL_CLUSTER_TOKEN: 'etcd-cluster',
            }
          : { ETCD_DISCOVERY: discoveryUrl }),
        ETCD_ADVERTISE_CLIENT_URLS: `http://${address}:2379`,
      }
      await writeFiles(host, {
        '/opt/kubernetes/cfg/etcd.conf': settingsText(variables, '"'),
        '/opt/kubernetes/cfg/kube-apiserver.conf': `KUBE_APISERVER_OPTS="--etcd-servers=http://${address}:2379"\n`,
        '/usr/lib/systemd/system/etcd.service': unit,
      })
      await hostOutput(host, 'mkdir -p /data/etcd /var/lib/etcd')
      await startUnit(host, 'etcd')
    }),
  )
  const cluster = { endpoints: members.map(({ address }) => `http://${address}:2379`) }
  await untilAnswering(cluster)
  return cluster
}

const unit = `[Unit]
Description=etcd
After=network.target

[Service]
WorkingDirectory=/var/lib/etcd
EnvironmentFile=-/opt/kubernetes/cfg/etcd.conf
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /opt/kubernetes/bin/etcd"
Type=notify

[Install]
WantedBy=multi-user.target
`
