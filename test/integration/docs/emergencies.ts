import { rmSync, writeFileSync } from 'node:fs'

import { expect } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { loseHosts } from '../recovery/lost-quorum.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { inventoryOf } from './every-day.ts'
import type { Followed } from './follow.ts'
import type { Reader } from './reader.ts'

export function emergencies(site: Site, reader: Reader): Record<string, Followed> {
  let production = ''
  return {
    'docs/emergencies.md': {
      steps: {
        'etcd-deploy recover': {
          before: () => loseQuorum(site),
          shows: {
            name: 'recover',
            answers: ['y', 'prod'],
            keep: /^(· (found|source|the cluster serves)|⚠ (writes that|the last writes will)|Have you|recover replaces|Type |Left for)/,
          },
        },
        'etcd-deploy space --reclaim': {
          before: () => fillDatabase(site),
          shows: {
            name: 'reclaim',
            answers: ['y'],
            keep: /^(⚠|Delete)/,
            stable: [[/revision \d+/g, 'revision 48211']],
          },
        },
      },
    },
    'docs/drill.md': {
      names: [['/mnt/copies', `${reader.folder}/copies`]],
      steps: {
        'etcd-deploy snapshot restore /mnt/copies -i drill/inventory.ts': {
          before: async () => {
            await backUpProduction(site, reader)
            production = await stateOfProduction(reader)
          },
          shows: {
            name: 'drill',
            keep: /^(· the (newest|journal|cluster has)|✔ Done)/,
            stable: [
              [/\S+\/copies\b/g, '/mnt/copies'],
              [/\b10\.213\.\d+\.13\b/g, '10.0.0.9'],
            ],
          },
        },
        'etcd-deploy keys get /shop/pears -i drill/inventory.ts': { after: ({ stdout }) => expect(stdout).toBe('5') },
        'etcd-deploy down --purge -i drill/inventory.ts': {
          typed: (command) => `${command} --yes`,
          after: async () => expect(await stateOfProduction(reader)).toBe(production),
        },
      },
    },
  }
}

const hosts: NodeName[] = ['node1', 'node2', 'node3']

async function createCluster(site: Site, changes: Partial<Inventory> = {}): Promise<void> {
  await labReset(hosts)
  rmSync(site.pki, { recursive: true, force: true })
  site.edit(changes)
  await expectDone(site.run('up'))
}

async function loseQuorum(site: Site): Promise<void> {
  await createCluster(site)
  await hostOutput('node1', 'etcdctl put /shop/apples 3; etcdctl put /shop/pears 5')
  await loseHosts(['node2', 'node3'])
  await untilLeaderless('node1')
}

async function fillDatabase(site: Site): Promise<void> {
  await createCluster(site, { settings: { 'quota-backend-bytes': '16MiB' } })
  await hostOutput('node1', 'while head -c 1000000 /dev/zero | etcdctl put /shop/cache; do :; done')
}

/** Production has one host, and delivers a certificate to a second. The third is the spare host. */
async function backUpProduction(site: Site, { folder }: Reader): Promise<void> {
  const deliver = { to: [labHost('node2').address], directory: '/etc/shop/etcd' }
  await createCluster(site, {
    nodes: { node1: { address: labHost('node1').address } },
    settings: {},
    tls: { clients: { shop: { cn: 'shop', deliver } } },
    backup: { every: '6h', journal: '1m', copyWith: ['install', '-Dt', '/srv/copies', '{file}'] },
  })
  await hostOutput('node1', 'systemctl stop etcd-backup.timer etcd-backup-journal.timer; etcdctl put /shop/apples 3')
  await expectDone(site.run('backup now'))
  await hostOutput('node1', 'etcdctl put /shop/pears 5; systemctl start etcd-backup-journal')
  const copies = await hostOutput('node1', 'tar -C /srv -cz copies | base64')
  await mustRun('sh', ['-c', 'mkdir drill; base64 -d | tar -xz'], { cwd: folder, input: copies })
  writeFileSync(`${folder}/drill/inventory.ts`, inventoryOf('docs/drill.md', site, [['10.0.0.9', '10.0.0.3']]))
}

/** The member, the copies at both places, the certificates of the client, and `pki/`. */
async function stateOfProduction({ folder }: Reader): Promise<string> {
  const sums = (paths: string): string => `find ${paths} -type f -exec sha256sum {} + | sort`
  const parts = await Promise.all([
    hostOutput('node1', `pgrep -x etcd; etcdctl get /shop/ --prefix -w json; ${sums('/srv/copies')}`),
    hostOutput('node2', sums('/etc/shop/etcd')),
    mustRun('sh', ['-c', sums('copies pki')], { cwd: folder }),
  ])
  return parts.join('')
}
