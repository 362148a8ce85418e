import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { damage, expectRepaired, writeRightValue } from '../support/damage.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** The pages about members use one cluster, which begins with three. */
export function members(site: Site): Record<string, Followed> {
  return {
    'docs/integrity.md': {
      steps: {
        'etcd-deploy status --deep': {
          before: async () => {
            await resetCluster(site)
            await writeRightValue()
            await damage('node3')
          },
          code: 1,
          after: ({ stdout }) => expect(stdout).toContain('1. etcd-deploy member replace node3'),
        },
        'etcd-deploy member replace node3': { after: () => expectRepaired(hosts) },
      },
    },
    'docs/zones.md': {
      steps: {
        'etcd-deploy member remove west': { untried: 'it needs zones: test/integration/zones' },
        'etcd-deploy member add west': { untried: 'it needs zones: test/integration/zones' },
      },
    },
    'docs/members.md': {
      names: [['10.0.0.9', labHost('node3').address]],
      steps: {
        'etcd-deploy member list': { before: () => labReset(['node4', 'node5']) },
        'etcd-deploy member add node4 node5': { before: () => setNodes(site, [...hosts, 'node4', 'node5']) },
        'etcd-deploy member remove node3': agreed,
        'etcd-deploy member replace node2': {
          before: () => hostOutput('node2', 'systemctl stop etcd; rm -rf /var/lib/etcd/member'),
        },
        // 10.0.0.9 is node3, which has just been removed.
        'etcd-deploy member replace node2 --with 10.0.0.9': {
          ...agreed,
          before: () => Promise.all([hideHosts(['node2']), hostOutput('node2', 'systemctl stop etcd')]),
          after: () => expectHealthy('node3'),
        },
      },
    },
  }
}

export async function resetCluster(site: Site, ssh?: (name: NodeName) => object): Promise<void> {
  await labReset(hosts)
  for (const made of [site.pki, join(site.folder, '.etcd-deploy')]) rmSync(made, { recursive: true, force: true })
  setNodes(site, hosts, ssh)
  await expectDone(site.run('up'))
}

function setNodes(site: Site, names: readonly NodeName[], ssh?: (name: NodeName) => object): void {
  const nodes = names.map((name) => [name, { address: labHost(name).address, ...(ssh && { ssh: ssh(name) }) }])
  site.edit({ nodes: Object.fromEntries(nodes) as Site['inventory']['nodes'] })
}
