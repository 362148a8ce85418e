import { hostOutput, labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { installDocker } from '../docker/install.ts'
import type { UnmanagedKind } from '../found.ts'
import { untilAnswering } from '../until-answering.ts'

/** Containers that a person started with `docker run`, with the data on a mount and the addresses of the hosts. */
export const dockerRun: UnmanagedKind = {
  async build(hosts) {
    const members = hosts.map((host, index) => ({ host, name: `etcd-node-${index}`, address: labHost(host).address }))
    const initialCluster = members.map(({ name, address }) => `${name}=http://${address}:2380`).join(',')
    await Promise.all(
      members.map(async ({ host, name, address }) => {
        const image = await installDocker(host, usualRelease)
        const flags = {
          name,
          'data-dir': '/etcd-data',
          'initial-advertise-peer-urls': `http://${address}:2380`,
          'listen-peer-urls': `http://${address}:2380`,
          'advertise-client-urls': `http://${address}:2379`,
          'listen-client-urls': `http://${address}:2379`,
          'initial-cluster': initialCluster,
        }
        const options = '--detach --name etcd --net=host --restart=always --volume=/srv/etcd:/etcd-data'
        const command = Object.entries(flags).map(([flag, value]) => `--${flag} ${value}`)
        await hostOutput(host, `docker run ${options} ${image} /usr/local/bin/etcd ${command.join(' ')}`)
      }),
    )
    const cluster = { endpoints: members.map(({ address }) => `http://${address}:2379`) }
    await untilAnswering(cluster)
    return cluster
  },
}

/** The container of APISIX's example for Docker Compose: its address exists only in a network of Docker. */
export const apisix: UnmanagedKind = {
  async build([host]) {
    if (host === undefined) throw new LabError('this cluster needs a host')
    const image = await installDocker(host, usualRelease)
    const variables = {
      ETCD_DATA_DIR: '/bitnami/etcd/data',
      ETCD_ADVERTISE_CLIENT_URLS: 'http://etcd:2379',
      ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
    }
    const environment = Object.entries(variables).map(([name, value]) => `--env ${name}=${value}`)
    await hostOutput(
      host,
      `docker tag ${image} bitnami/etcd:${usualRelease}
       docker run --detach --name apisix-etcd-1 --net=host --restart=always --volume=etcd_data:/bitnami/etcd \\
         ${environment.join(' ')} bitnami/etcd:${usualRelease} /usr/local/bin/etcd`,
    )
    const cluster = { endpoints: [`http://${labHost(host).address}:2379`] }
    await untilAnswering(cluster)
    return cluster
  },
}
