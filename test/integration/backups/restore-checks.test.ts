import { createHash } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { listedBackups } from '../support/backups.ts'
import { openGateway } from '../support/gateway.ts'
import { newCluster } from '../support/new-cluster.ts'
import { advised, readDataOn, emptyMirror, expectEnd, expectRefused, putKeys } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import { fetchTarball } from '../support/site.ts'

const one: NodeName[] = ['node1']

test(
  'a restore refuses before it ends the cluster, and the test finds the same reasons',
  { timeout: 400_000 },
  async () => {
    await labReset(['node2'])
    const site = await newCluster(one, { backup: { every: '6h' } })
    const { version, nodes } = site.inventory
    const binaries = { file: await fetchTarball(version) }
    const [file, copy, broken] = ['saved.db', 'copy.db', 'broken.db'].map((name) => join(site.folder, name)) as [
      string,
      string,
      string,
    ]
    const replace = (source = file) => site.run(['snapshot restore', '--replace', source, '--yes'])
    await putKeys('node1')
    await expectDone(site.run('backup now'))
    const post = await openGateway(site)
    for (const alarm of ['NOSPACE', 'CORRUPT'])
      expect(await post('maintenance/alarm', { action: 'ACTIVATE', memberID: '7', alarm })).toBe(200)
    await expectDone(site.run(['snapshot save', file]))

    site.edit({ version: '3.5.30', binaries: { file: await fetchTarball('3.5.30') } })
    const tooNew = /was written by etcd 3.6, and etcd 3.5.30 cannot read it/
    await expectRefused(one, replace, 3, tooNew)
    for (const source of [file, '--latest']) await expectEnd(site.run(['snapshot test', source]), 3, tooNew)
    site.edit({ version, binaries })

    // The checksum is right, but all pages after the meta pages are not.
    const pages = readFileSync(file).subarray(0, -32).fill(0xff, 8192)
    writeFileSync(broken, Buffer.concat([pages, createHash('sha256').update(pages).digest()]))
    await expectRefused(one, () => replace(broken), 1, /panic|fatal error|unexpected fault/)

    // Other files in the data directory block no restore.
    await hostOutput('node1', 'touch /var/lib/etcd/notes')
    writeFileSync(copy, Buffer.from(await hostOutput('node1', 'base64 /var/lib/etcd/member/snap/db'), 'base64'))
    await expectEnd(site.run(['snapshot test', copy]), 1, /--skip-hash-check/)
    await expectEnd(site.run(['snapshot test', copy, '--skip-hash-check']), 0, /^(?![^]*not etcd's)[^]*120 keys/)

    // From here on, the controller gets no binaries, and lacks a secret.
    site.env['XDG_CACHE_HOME'] = join(site.folder, 'cache')
    site.edit({
      binaries: { mirror: await emptyMirror() },
      backup: { every: '6h', copyWith: ['true', '{file}'], secrets: { pw: { env: 'RESTIC_PASSWORD' } } },
      nodes: { ...nodes, node2: { address: labHost('node2').address } },
    })
    await expectRefused(['node1', 'node2'], replace, 1, /404/)
    site.edit({ nodes })
    await expectEnd(replace(), 4, /binaries on the hosts are used[^]*RESTIC_PASSWORD[^]*saved during the alarm CORRUPT/)
    expect(await hostOutput('node1', 'etcdctl alarm list && etcdctl put accepted yes')).toBe('OK\n')
    await expectEnd(site.run(['down', '--yes']), 0, /the binaries stay/)
    // The restored cluster has a backup too.
    const clusterId = (await listedBackups(site)).at(-1)?.clusterId ?? ''
    await expectEnd(site.run(['snapshot restore', '--latest', '--cluster-id', clusterId]), 0, /RESTIC_PASSWORD/)
    expect(await readDataOn('node1')).toEqual({ revision: 2_000_000_006, keys: 120 })
    expect((await site.run('status')).stdout).toContain('backup-secret-missing')

    // Everything is lost but the file and the inventory.
    rmSync(site.pki, { recursive: true })
    site.edit({ binaries, nodes: { node2: { address: labHost('node2').address } } })
    const lost = await expectEnd(site.run(['recover', '--from', file]), 3, /records no cluster/)
    await expectEnd(site.run(advised(lost, /snapshot restore/)), 4, /new CA: all clients need it, and new certificates/)
    expect(await readDataOn('node2')).toMatchObject({ keys: 120 })
  },
)

test(
  'the host keeps a secret that the controller lacks, and status tells a running restore from a killed one',
  { timeout: 240_000 },
  async () => {
    const site = await newCluster(one)
    const copyWith = ['grep', '-qx', 'sesame', '{secrets}/pw', '{file}']
    site.edit({ backup: { every: '6h', copyWith, secrets: { pw: { env: 'RESTIC_PASSWORD' } } } })
    site.env['RESTIC_PASSWORD'] = 'sesame'
    await expectDone(site.run('up'))
    delete site.env['RESTIC_PASSWORD']
    await putKeys('node1')
    const file = join(site.folder, 'saved.db')
    await expectDone(site.run(['snapshot save', file]))

    const replace = ['--replace', file, '--yes']
    const status = async (): Promise<ClusterStatus> => JSON.parse((await site.run('status')).stdout) as ClusterStatus
    const controller = startEtcdDeploy(['snapshot', 'restore', ...replace, '-i', site.file, '--json'], site.env)
    await controller.printed(/"type":"change-end".*rename the data/)
    controller.signal('SIGSTOP')
    const running = await status().finally(() => controller.signal('SIGKILL'))
    await controller.ended
    expect(running.operation?.runBy).toContain('etcd-deploy snapshot restore')
    await expect
      .poll(async () => Object.keys((await status()).operation ?? { runBy: '' }), { timeout: 30_000, interval: 1000 })
      .not.toContain('runBy')

    const revisions = /RESTIC_PASSWORD[^]*up to revision \d, and continues from revision 1\d{9}/
    await expectEnd(site.run(['snapshot restore', ...replace]), 0, revisions)
    await expectDone(site.run('backup now'))
    expect((await status()).backups?.copied).toMatchObject({ host: 'node1' })
    await expectDone(site.run(['down', '--yes']))
    await hostOutput('node1', 'test ! -e /etc/etcd-backup')
  },
)
