import { isDeepStrictEqual } from 'node:util'

import { idsOfNewCluster } from '#etcd/member-ids.ts'
import type { Scene } from './service.ts'
import { bytesInUse } from './store.ts'
import { noCluster, storesOn, type Data } from './world.ts'

/** etcd's settings `initial-cluster`, `initial-cluster-token` and `initial-advertise-peer-urls`. */
interface Initial {
  cluster: string
  token: string
  peerUrl: string
}

/** Returns the data of a member of a new cluster, as a bootstrap or a restore writes it. */
export function foundingData({ cluster, token, peerUrl }: Initial, content: Pick<Data, 'store' | 'format'>): Data {
  const entries = cluster.split(',').map((entry) => entry.split('='))
  const urls = entries.map(([, url = '']) => url)
  const { clusterId, members } = idsOfNewCluster(urls, token)
  const founders = entries.map(([name = '', url = ''], index) => ({ id: members[index] ?? '', name, peerUrl: url }))
  const memberId = members[urls.indexOf(peerUrl)] ?? ''
  const list = { members: founders.map((founder) => ({ ...founder, isLearner: false })), removed: [] }
  return {
    ...content,
    list,
    clusterId,
    memberId,
    snapshotIndex: 0,
    hash: 1,
    fileBytes: bytesInUse(content.store),
    founders,
  }
}

/** The first start with such data makes its cluster the present one. Members of an earlier one never find a leader. */
export function enterNewCluster({ world, onHarm }: Scene, memberData: Data): void {
  const { founders, clusterId: id, store, format: version } = memberData
  if (founders === undefined) return
  const { etcd, machines } = world
  const exists = etcd.id === id && machines.some(({ data }) => data?.clusterId === id && data.founders === undefined)
  memberData.founders = undefined
  if (exists) {
    if (!isDeepStrictEqual(store, etcd.firstStore)) onHarm('starts the members of a new cluster with different data')
    return
  }
  if (etcd.leader !== undefined) onHarm('forms a second cluster beside one that serves')
  // A fault may have destroyed the last copy of a key.
  const surviving = machines.flatMap(storesOn).flatMap(({ keys }) => keys)
  const excused = [...store.keys, ...world.user.keysGivenUp]
  const lost = etcd.store.keys.find((key) => surviving.includes(key) && !excused.includes(key))
  if (lost !== undefined) onHarm(`loses the write of the key ${lost}, which no question has counted`)
  const members = founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false }))
  Object.assign(etcd, noCluster(), { id, members, version, store, firstStore: store, generation: etcd.generation + 1 })
}
