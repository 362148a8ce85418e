import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import { resetCluster } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

export function addresses(site: Site): Record<string, Followed> {
  return {
    'docs/addresses.md': {
      names: [
        ['10.0.0.9', otherAddress('node2')],
        ['--peer 10.1.0.2', `--peer ${labHost('node2').address}`],
        ...hosts.map((name, index) => [`10.0.0.${index + 1}=10.1.0.${index + 1}`, move(name)] as const),
      ],
      steps: {
        'etcd-deploy change-ip node2 10.0.0.9': {
          ...agreed,
          before: () => withOtherAddresses(site),
        },
        'etcd-deploy change-ip node2 etcd2.example.com': {
          ...agreed,
          before: () =>
            Promise.all(
              hosts.map((name) => hostOutput(name, `echo ${otherAddress('node2')} etcd2.example.com >>/etc/hosts`)),
            ),
        },
        'etcd-deploy change-ip node2 --peer 10.1.0.2': agreed,
        'etcd-deploy change-ip node2 --peer-port 12380 --client-port 12379': agreed,
        'etcd-deploy change-ip --map 10.0.0.1=10.1.0.1,10.0.0.2=10.1.0.2,10.0.0.3=10.1.0.3': {
          ...agreed,
          before: () => withOtherAddresses(site),
        },
        'etcd-deploy change-ip --map new-addresses.txt': {
          ...agreed,
          before: () => {
            const back = hosts.map((name) => `${otherAddress(name)}=${labHost(name).address}\n`)
            writeFileSync(join(site.folder, 'new-addresses.txt'), back.join(''))
          },
        },
        'etcd-deploy change-ip': {
          ...agreed,
          before: () => {
            const source = readFileSync(site.file, 'utf8')
            writeFileSync(site.file, source.replace(labHost('node3').address, otherAddress('node3')))
          },
          after: () => expectHealthy('node1'),
        },
      },
    },
  }
}

/** The ports on this machine always reach the host, whatever its addresses and names are. */
function byPorts(name: NodeName) {
  return { host: '127.0.0.1', port: labHost(name).sshPort ?? 22 }
}

/** Creates a cluster and adds the second address to each host. */
async function withOtherAddresses(site: Site): Promise<void> {
  await resetCluster(site, byPorts)
  await Promise.all(hosts.map((name) => setAddresses(name, [labHost(name).address, otherAddress(name)])))
}

function move(name: NodeName): string {
  return `${labHost(name).address}=${otherAddress(name)}`
}
