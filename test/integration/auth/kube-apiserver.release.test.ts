import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset, onHost } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { readSettingsFor } from '../clients/programs.ts'
import { askApiserver, canGetApiserver, startApiserver } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import { admittingAtPeerPort } from '../support/peer-port.ts'
import { loadClientTls } from '../support/store.ts'

const patience = { timeout: 180_000, interval: 2000 }

test.runIf(canGetApiserver).each([labRelease['3.4'], newestRelease])(
  'with etcd %s, kube-apiserver logs in by its certificate, stores objects and compacts',
  { timeout: 900_000 },
  async (version) => {
    onTestFinished(async () => void (await labReset(['node1'])))
    const site = await newCluster(['node1'], {
      version,
      tls: {
        clients: { apiserver: { cn: 'apiserver', deliver: { to: ['node1'], directory: '/etc/kubernetes/pki/etcd' } } },
      },
      auth: { users: { apiserver: { roles: ['root'] } } },
    })
    onTestFinished(() => site.remove())
    await startApiserver('node1', `${await readSettingsFor(site, 'kube-apiserver')} --etcd-compaction-interval=3s`)
    const create = () => askApiserver('node1', 'POST', '/api/v1/namespaces', { metadata: { name: 'stored' } })
    await expect.poll(async () => [201, 409].includes((await create()).status), patience).toBe(true)
    expect(await hostOutput('node1', 'etcdctl get --keys-only /registry/namespaces/stored')).toContain('stored')
    await expect
      .poll(async () => (await onHost('node1', 'etcdctl get x --rev 2')).stderr, patience)
      .toContain('compacted')
    expect(JSON.parse((await site.run('auth list')).stdout)).toMatchObject({ enabled: true })
    expect(await admittingAtPeerPort(['node1'], await loadClientTls(site, 'apiserver'))).toEqual([])
  },
)
