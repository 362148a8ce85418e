import pLimit from 'p-limit'
import { expect, onTestFinished, test } from 'vitest'

import type { KeysLogJson } from '#features/keys/log/text.ts'
import { labHost, labReset } from '../../lab/lab.ts'
import { members, readSettingsFor } from '../clients/programs.ts'
import { canGetApiserver, startApiserver } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf } from '../support/run-events.ts'
import { restoredBy } from './client.ts'
import { ask, startWriter } from './kubernetes.ts'

const shop = '/api/v1/namespaces/shop/configmaps'

test.runIf(canGetApiserver)(
  '1,000 deleted ConfigMaps come back while a writer sees no failure',
  { timeout: 1_200_000 },
  async () => {
    await labReset(['node4'])
    onTestFinished(async () => void (await labReset(['node4'])))
    const deliver = { to: [labHost('node4').address], directory: '/etc/kubernetes/pki/etcd' }
    const site = await newCluster(members, { tls: { clients: { apiserver: { cn: 'apiserver', deliver } } } })
    onTestFinished(() => site.remove())
    await startApiserver('node4', await readSettingsFor(site, 'kube-apiserver'))
    await expect.poll(async () => (await ask('GET', '/readyz')).status, { timeout: 180_000, interval: 1000 }).toBe(200)
    expect(await ask('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } })).toMatchObject({ status: 201 })
    const create = (index: number) => ask('POST', shop, { metadata: { name: `map-${index}` }, data: { n: `${index}` } })
    await pLimit(8).map([...Array(1000).keys()], create)
    const before = await configMaps()
    expect(before).toHaveLength(1000)

    const writer = startWriter(20)
    onTestFinished(async () => void (await writer.stop()))
    await pLimit(4).map(before, ({ name }) => ask('DELETE', `${shop}/${name}`))
    await expect.poll(configMaps, { timeout: 30_000 }).toEqual([])
    const { changes } = JSON.parse((await site.run(['keys log', '/registry/'])).stdout) as KeysLogJson
    const deletion = changes.find(({ change }) => change === 'deleted')
    expect(deletion).toMatchObject({ count: 1000, key: '/registry/configmaps/shop/map-' })
    const run = await site.run(['keys restore', '/registry/', '--revision', `${deletion?.revisionBefore}`, '--yes'])
    expect(restoredBy(run)).toMatchObject({ written: 1000, conflicts: [] })
    expect(
      eventsOf(run, 'note')
        .flatMap(({ lines = [] }) => lines)
        .join(),
    ).toContain('(ConfigMap shop/map-0), and 999 more')
    await expect.poll(configMaps, { timeout: 30_000 }).toEqual(before)

    const statuses = await writer.stop()
    console.log(`restored in ${run.seconds.toFixed(1)} s, beside ${statuses.length} writes`)
    expect(new Set(statuses)).toEqual(new Set([201]))
    const changed = { metadata: { name: 'map-7' }, data: { n: 'new' } }
    expect(await ask('PUT', `${shop}/map-7`, changed)).toMatchObject({ status: 200 })
  },
)

/** Reads them from the cache of kube-apiserver, which knows the restored keys only through its watch. */
async function configMaps(): Promise<{ name: string; uid: string; data: unknown }[]> {
  const { text } = await ask('GET', `${shop}?resourceVersion=0`)
  const { items } = JSON.parse(text) as { items: { metadata: { name: string; uid: string }; data: unknown }[] }
  return items
    .map(({ metadata: { name, uid }, data }) => ({ name, uid, data }))
    .toSorted((a, b) => a.name.localeCompare(b.name))
}
