import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { coded } from '../../facts.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { hideHosts, nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { advised, readDataOn, expectEnd, expectRefused, killAfter, putKeys } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import { copyFolder, newSite } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

test(
  'recover refuses before it stops the survivor, and then works with an old pki/, without a secret and without a new host',
  { timeout: 400_000 },
  async () => {
    const all: NodeName[] = ['node1', 'node2', 'node3']
    await labReset(all)
    await hostOutput('node1', 'mkdir /var/lib/etcd && mount -t tmpfs -o size=620m,mode=700 tmpfs /var/lib/etcd')
    const site = await newSite({
      nodes: ['node1', 'node2'],
      settings: { 'quota-backend-bytes': '16MiB' },
      backup: { every: '6h' },
      tls: { mode: 'mutual', clients: { app: { cn: 'app' } } },
    })
    await expectDone(site.run('up'))
    const oldPki = join(site.folder, 'old-pki')
    copyFolder(site.pki, oldPki)
    const leaked = (await openSiteStore(site)).leaf('app', 'client')!.serial
    await putKeys('node1')
    await expectDone(site.run('backup now'))

    // The copy of pki/ knows neither the present cluster, nor its certificates, nor the revocation.
    await expectDone(site.run(['snapshot restore', '--replace', '--latest', '--yes', '--no-snapshot']))
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run(['certs revoke', 'app', '--yes', '--allow-downtime']))
    await putMegabytes(30, 'large/$i')
    rmSync(site.pki, { recursive: true })
    renameSync(oldPki, site.pki)
    await hideHosts(['node2'])
    await hostOutput('node2', 'systemctl stop etcd')
    await untilLeaderless('node1')
    await hostOutput('node1', 'fallocate -l 200M "$(ls -d /var/lib/etcd/member.2*)/filler"')
    site.edit({
      settings: { 'quota-backend-bytes': '12MiB' },
      backup: { every: '6h', copyWith: ['true', '{file}'], secrets: { pw: { env: 'RESTIC_PASSWORD' } } },
      nodes: { ...site.inventory.nodes, node3: { address: labHost('node3').address } },
    })
    const recover = ['recover', '--gone', 'node2', '--yes']
    const refused = await expectRefused(
      ['node1', 'node3'],
      () => site.run(recover),
      3,
      /older copy[^]*found backup \S+ of an earlier cluster[^]*more than the quota[^]*MiB are free[^]*\d{3} MiB: \/var\/lib\/etcd\/member\.2/,
    )
    await expectDone(site.run(advised(refused, /^exec/)))
    site.edit({ settings: { 'quota-backend-bytes': '64MiB' } })

    const copy = join(site.folder, 'db')
    writeFileSync(copy, Buffer.from(await hostOutput('node1', 'gzip </var/lib/etcd/member/snap/db | base64'), 'base64'))
    const fromCopy = [...recover.slice(0, -1), '--from', copy]
    await expectEnd(site.run(fromCopy), 1, /--skip-hash-check/)
    await expectEnd(site.run([...fromCopy, '--skip-hash-check']), 3, /compared all keys[^]*--yes/)

    await killAfter(site, recover, 'move the new data')
    await hideHosts(['node3'])
    const died = await expectEnd(site.run(recover), 3, coded('gone-unconfirmed', 'node3'))
    await expectEnd(site.run(advised(died, /--gone node2,node3/)), 0, /clear the alarms[^]*RESTIC_PASSWORD/)
    expect(nodesInFile(site)).toEqual(['node1'])
    expect(await hostOutput('node1', 'etcdctl alarm list && etcdctl put accepted yes')).toBe('OK\n')
    const { revision, keys } = await readDataOn('node1')
    expect([revision > 2_000_000_000, keys > 125]).toEqual([true, true])
    expect((await openSiteStore(site)).isRevoked(leaked)).toBe(true)
  },
)

test(
  'with only a learner left, status counts no healthy voter, and its advice leads to a new cluster',
  { timeout: 240_000 },
  async () => {
    await labReset(['node2'])
    const site = await newCluster(['node1'])
    await putKeys('node1')
    site.edit({ nodes: { ...site.inventory.nodes, node2: { address: labHost('node2').address } } })
    // This etcdctl never promotes, so the member stays a learner.
    await hostOutput(
      'node1',
      `cd /opt/etcd/bin; mv etcdctl real
       printf '#!/bin/sh\\ncase "$*" in *promote*) exec sleep 60 ;; esac\\nexec /opt/etcd/bin/real "$@"\\n' >etcdctl
       chmod 755 etcdctl; truncate -r real etcdctl; touch -r real etcdctl`,
    )
    await killAfter(site, ['member', 'add', 'node2', '--yes'], 'start the member')
    await hideHosts(['node1'])
    await hostOutput('node1', 'systemctl stop etcd')
    const { quorum, warnings } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
    expect(quorum).toMatchObject({ voters: 1, healthy: 0 })
    expect(JSON.stringify(warnings)).toMatch(/if node1 cannot be repaired.*etcd-deploy recover/)
    const recover = ['recover', '--gone', 'node1', '--yes']
    const unknown = await expectEnd(site.run(recover), 3, coded('leader-unknown'))
    await expectDone(site.run(advised(unknown, /^exec/)))
    await expectDone(site.run(recover))
    expect(await readDataOn('node2')).toMatchObject({ keys: 120 })
  },
)
