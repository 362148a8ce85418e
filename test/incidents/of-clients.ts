import { setTimeout as sleep } from 'node:timers/promises'

import pLimit from 'p-limit'

import { watchRequest } from '#etcd/kv/messages.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import type { Field } from '#etcd/kv/protobuf.ts'
import { deleteKeys } from '../integration/keys/client.ts'
import { hostOutput } from '../lab/lab.ts'
import { labRelease } from '../lab/releases/versions.ts'
import type { Incident } from './incident.ts'
import { makeLeader, put, putBatch, type Scene } from './scene.ts'

const paid = '/invoices/paid/'
const smallQuota = { 'quota-backend-bytes': '64MiB', 'auto-compaction-retention': 0 } as const

export async function fill(scene: Scene, keys: number, valueBytes: number, lease = 0n): Promise<void> {
  const kv = await scene.kv()
  await pLimit(4).map([...Array(keys / 100).keys()], (batch) => putBatch(kv, paid, batch, valueBytes, lease))
}

export async function compact(scene: Scene): Promise<void> {
  const { revision } = await (await scene.kv()).head()
  await hostOutput('node1', `etcdctl --command-timeout 90s compact --physical ${revision}`)
}

async function flood(scene: Scene): Promise<void> {
  const kv = await scene.kv()
  scene.repeat({ workers: 32, pauseMs: 100 }, (turn) => put(kv, `/invoices/drafts/${turn % 10}`, 50_000))
}

const hugeReads = (method = 'KV/Range'): Incident => ({
  expected: ['huge-reads node2'],
  prepare: (scene) => fill(scene, 40_000, 1000),
  async provoke(scene) {
    const grpc = await scene.grpc('node2')
    const { key, end } = prefixRange(Buffer.from(paid))
    // oxfmt-ignore
    const request: Field[] = [[1, key], [2, end]]
    scene.repeat({ workers: 6 }, () => grpc.one({ method, what: 'read all', request }))
    await sleep(7000)
  },
})

/** What clients and administrators do to a cluster. */
export const ofClients: Record<string, Incident> = {
  'huge-reads': { ...hugeReads(), hasEnded: true },
  // Each call of etcdctl has a new connection to any member, and few of them are slow enough to be logged.
  'spread-reads': {
    expected: ['huge-reads node1 node2 node3'],
    isIdle: true,
    async prepare(scene) {
      const kv = await scene.kv()
      for (let count = 0; count < 25; count++) await put(kv, `${paid}${count}`, 950_000)
    },
    provoke: (scene) =>
      scene.job('node2', 'report-export', `while :; do etcdctl get ${paid} --prefix >/dev/null; done`),
  },
  'write-flood': { expected: ['write-flood'], provoke: flood },
  'small-writes': {
    expected: ['write-flood'],
    async provoke(scene) {
      const kv = await scene.kv()
      scene.repeat({ workers: 300 }, (turn) => put(kv, `/invoices/drafts/${turn}`, 100))
    },
  },
  'ended-flood': {
    expected: ['write-flood'],
    hasEnded: true,
    provoke: (scene) => flood(scene).then(() => sleep(16_000)),
  },
  defragmentation: {
    expected: ['defragmentation node3'],
    hasEnded: true,
    prepare: (scene) => fill(scene, 100_000, 1200),
    provoke: () => hostOutput('node3', 'etcdctl --command-timeout 60s defrag'),
  },
  'large-lease': {
    expected: ['lease-expiry'],
    hasEnded: true,
    async prepare(scene) {
      const kv = await scene.kv()
      await kv.grantLease(7n, 6)
      const grpc = await scene.grpc()
      scene.repeat({ pauseMs: 500 }, () =>
        grpc.one({ method: 'Lease/LeaseKeepAlive', what: 'renew', request: [[1, 7]] }),
      )
      await fill(scene, 120_000, 10, 7n)
    },
    provoke: () => sleep(8000),
  },
  'slow-watchers': {
    expected: ['watchers node2'],
    async provoke(scene) {
      const grpc = await scene.grpc('node2')
      const kv = await scene.kv()
      const request = watchRequest(prefixRange(Buffer.from('/invoices/')), 0)
      // Each watch takes its first answer, and no further one.
      for (let watch = 0; watch < 20; watch++)
        await grpc.answers({ method: 'Watch/Watch', what: 'watch', request, staysOpen: true }).next()
      scene.repeat({ workers: 2, pauseMs: 10 }, (turn) => put(kv, `/invoices/drafts/${turn % 10}`, 5000))
      await sleep(16_000)
    },
  },
  'renewed-leases': {
    expected: ['leases-renewed'],
    async provoke(scene) {
      const kv = await scene.kv()
      for (let lease = 100n; lease < 150n; lease++) {
        await kv.grantLease(lease, 12)
        await put(kv, `/events/${lease}`, 100, lease)
      }
      scene.repeat({ pauseMs: 4000 }, (turn) => makeLeader(turn % 2 === 0 ? 'node2' : 'node1'))
      await sleep(10_000)
    },
  },
  logins: {
    expected: ['login-storm node3'],
    async provoke(scene) {
      const users =
        'for user in root admin shop billing; do etcdctl user add $user:planted-password; etcdctl user grant-role $user root; done'
      await scene.change(
        'node1',
        `etcdctl role add root; ${users}; etcdctl auth enable`,
        'etcdctl --user root:planted-password auth disable',
      )
      const grpc = await scene.grpc('node3')
      // oxfmt-ignore
      const request: Field[] = [[1, Buffer.from('billing')], [2, Buffer.from('planted-password')]]
      scene.repeat({ workers: 6 }, () => grpc.one({ method: 'Auth/Authenticate', what: 'log in', request }))
    },
  },
  'huge-reads-3.7': { ...hugeReads(), hasEnded: true, cluster: { version: labRelease['3.7'] } },
  'streamed-reads-3.7': { ...hugeReads('KV/RangeStream'), cluster: { version: labRelease['3.7'] } },
  'large-requests': {
    expected: ['requests-refused node1'],
    async provoke(scene) {
      const kv = await scene.kv()
      scene.repeat({ pauseMs: 500 }, () => put(kv, '/invoices/scans/1', 1_700_000))
    },
  },
  'key-leak': {
    expected: ['key-leak'],
    cluster: { version: labRelease['3.4'], settings: smallQuota },
    prepare: (scene) => fill(scene, 15_000, 1000),
    async provoke(scene) {
      const kv = await scene.kv()
      scene.repeat({ pauseMs: 10 }, (turn) => put(kv, `/invoices/locks/${turn}`, 1000))
    },
  },
  'no-compaction': {
    expected: ['compaction-stopped'],
    cluster: { version: labRelease['3.7'], settings: smallQuota },
    async prepare(scene) {
      const kv = await scene.kv()
      await pLimit(16).map([...Array(5000).keys()], (turn) => put(kv, `/invoices/drafts/${turn % 10}`, 7000))
    },
  },
  'free-pages': {
    expected: ['free-pages node1 node2 node3'],
    cluster: { version: labRelease['3.7'], settings: smallQuota },
    async prepare(scene) {
      await fill(scene, 6000, 7000)
      await deleteKeys(await scene.kv(), paid)
      await compact(scene)
    },
  },
  compaction: {
    expected: ['compaction-pause'],
    hasEnded: true,
    cluster: { settings: { 'compaction-batch-limit': 1_000_000 } },
    async prepare(scene) {
      for (let round = 0; round < 30; round++) await fill(scene, 10_000, 10)
    },
    provoke: compact,
  },
}
