import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { askApiserver, canGetApiserver, startApiserver } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { openSiteStore } from '../support/store.ts'
import { members, readSettingsFor } from './programs.ts'

const { address } = labHost('node4')

// endpoints.test.ts tests the flags without the program.
test.runIf(canGetApiserver)(
  'kube-apiserver stores objects with the printed flags, after a renewal without a restart, and after a new CA',
  { timeout: 1_200_000 },
  async () => {
    await labReset(['node4'])
    onTestFinished(async () => void (await labReset(['node4'])))
    const deliver = { to: [address], directory: '/etc/kubernetes/pki/etcd' }
    const site = await newCluster(members, { tls: { clients: { apiserver: { cn: 'apiserver', deliver } } } })
    onTestFinished(() => site.remove())
    await startApiserver('node4', await readSettingsFor(site, 'kube-apiserver'))
    await expectStored('first')

    const previous = (await openSiteStore(site)).leaf('apiserver', 'client')?.serial ?? ''
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run(['certs revoke', previous]))
    await expectStored('renewed')

    const reloadWith = ['systemctl', 'try-restart', 'kube-apiserver']
    site.edit({ tls: { clients: { apiserver: { cn: 'apiserver', deliver: { ...deliver, reloadWith } } } } })
    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot'], { timeoutMs: 400_000 }))
    expect((await openSiteStore(site)).trusted).toEqual([2])
    await expectStored('new-ca')
  },
)

async function expectStored(name: string): Promise<void> {
  const stored = async (): Promise<string> => {
    await askApiserver('node4', 'POST', '/api/v1/namespaces', { metadata: { name } })
    return hostOutput('node1', `etcdctl get --keys-only /registry/namespaces/${name}`)
  }
  await expect.poll(stored, { timeout: 180_000, interval: 2000 }).toContain(name)
}
