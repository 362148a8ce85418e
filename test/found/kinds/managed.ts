import { hostOutput, labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { untilAnswering } from '../until-answering.ts'

export interface Manager {
  unit: string
  /** The program with etcd inside it, or the parent process of etcd. */
  program: string
  /** How the program appears in a list of processes. */
  title: string
  /** The path of etcd, if it is a process of its own. */
  etcd?: string
  data: string
  ports?: { client: number; peer: number }
}

/**
 * Stands in for a product that manages its etcd by itself, which cannot be adopted. Its processes, paths and ports are as on a real host,
 * but there is only etcd in them, as one member.
 */
export function managed({ unit, program, title, etcd, data, ports }: Manager): UnmanagedKind {
  return {
    async build([host]) {
      if (host === undefined) throw new LabError('this cluster needs a host')
      const { client, peer } = ports ?? { client: 2379, peer: 2380 }
      const { address } = labHost(host)
      await installRelease(host, usualRelease, '/var/tmp/release')
      // A copy of a shell is a parent process whose executable has the right name.
      await hostOutput(
        host,
        `install -D ${etcd === undefined ? '/var/tmp/release/etcd' : '/bin/bash'} ${program}
         ${etcd === undefined ? '' : `install -D /var/tmp/release/etcd ${etcd}`}
         mkdir -p ${data} && rm -r /var/tmp/release`,
      )
      const settings = {
        ETCD_NAME: host,
        ETCD_DATA_DIR: data,
        ETCD_LISTEN_CLIENT_URLS: `http://${address}:${client},http://127.0.0.1:${client}`,
        ETCD_ADVERTISE_CLIENT_URLS: `http://${address}:${client}`,
        ETCD_LISTEN_PEER_URLS: `http://${address}:${peer}`,
        ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${address}:${peer}`,
        ETCD_INITIAL_CLUSTER: `${host}=http://${address}:${peer}`,
      }
      const inside = etcd === undefined ? '' : ` -c '${etcd}; exit'`
      const lines = Object.entries(settings).map(([name, value]) => `export ${name}=${value}\n`)
      await writeFiles(
        host,
        { [`${data}.sh`]: `#!/bin/bash\n${lines.join('')}exec -a '${title}' ${program}${inside}\n` },
        '755',
      )
      await writeFiles(host, {
        [`/etc/systemd/system/${unit}.service`]: `[Service]\nExecStart=${data}.sh\n\n[Install]\nWantedBy=multi-user.target\n`,
      })
      await startUnit(host, unit)
      const cluster = { endpoints: [`http://${address}:${client}`] }
      await untilAnswering(cluster)
      return cluster
    },
  }
}

/** By the source code of these products. */
export const managers: Readonly<Record<string, Manager>> = {
  'k3s-embedded': {
    unit: 'k3s',
    program: '/usr/local/bin/k3s',
    title: '/usr/local/bin/k3s server',
    data: '/var/lib/rancher/k3s/server/db/etcd',
  },
  k0s: {
    unit: 'k0scontroller',
    program: '/usr/local/bin/k0s',
    title: '/usr/local/bin/k0s controller',
    etcd: '/var/lib/k0s/bin/etcd',
    data: '/var/lib/k0s/etcd',
  },
  kops: {
    unit: 'etcd-manager',
    program: '/opt/etcd-manager/etcd-manager',
    title: '/etcd-manager --cluster-name=etcd',
    etcd: `/opt/etcd-v${usualRelease}/etcd`,
    data: '/mnt/master-vol-1/data/token',
    ports: { client: 4001, peer: 2380 },
  },
  tidb: {
    unit: 'pd-2379',
    program: '/tidb-deploy/pd-2379/bin/pd-server',
    title: 'bin/pd-server --name=pd-1',
    data: '/tidb-data/pd-2379',
  },
}
