import { expect } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import { resetCluster } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

export function upgrades(site: Site): Record<string, Followed> {
  return {
    'docs/upgrades.md': {
      steps: {
        'etcd-deploy upgrade 3.6.18': {
          ...agreed,
          before: () => withVersion(site, '3.5.37'),
          after: () => expectRelease('3.6.18'),
        },
        'etcd-deploy upgrade 3.5.37': {
          ...agreed,
          before: async () => site.edit({ binaries: { file: (await oneRelease('3.5.37')).tarball } }),
          after: async () => {
            await expectRelease('3.5.37')
            site.edit({ binaries: { file: (await oneRelease('3.6.18')).tarball } })
          },
        },
        'etcd-deploy upgrade': {
          before: async () => site.edit({ version: '3.6.18' }),
          after: ({ stderr }) => expect(stderr).toContain('every member runs etcd 3.6.18'),
        },
      },
    },
  }
}

/** Creates a cluster with this version. The inventory then provides the binaries of the next release. */
async function withVersion(site: Site, version: string): Promise<void> {
  const { binaries = 'official' } = site.inventory
  site.inventory = { ...site.inventory, version, binaries: { file: (await oneRelease(version)).tarball } }
  await resetCluster(site)
  site.edit({ binaries })
}

async function expectRelease(release: string): Promise<void> {
  for (const name of hosts)
    expect(await hostOutput(name, '/opt/etcd/bin/etcd --version'), name).toContain(`etcd Version: ${release}\n`)
}
