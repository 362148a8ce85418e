import { expect, onTestFinished, test, vi } from 'vitest'

import { KvError } from '#etcd/kv/errors.ts'
import type { Write } from '#etcd/kv/model.ts'
import { listLockedKeys, readNamedKeys } from '#session/kv/leased-keys.ts'
import { someReleases, startEtcd } from '../etcd/kv/local-etcd.ts'

test.skipIf(someReleases.length === 0).each(someReleases)(
  'etcd $version needs no request for each lease or key that the data has',
  { timeout: 120_000 },
  async ({ tarball }) => {
    const etcd = await startEtcd(tarball)
    onTestFinished(() => etcd.stop())
    const kv = etcd.client()
    onTestFinished(() => kv.close())
    const ttls = new Map(Array.from({ length: 600 }, (_, index) => [BigInt(index + 1), index < 500 ? 300 : 3600]))
    await Promise.all([...ttls].map(([id, ttlS]) => kv.grantLease(id, ttlS)))
    const writes = [...ttls.keys()].map((lease): Write => ({
      type: 'put',
      key: Buffer.from(`key${lease}`),
      value: Buffer.from('holder'),
      lease,
    }))
    while (writes.length > 0) await kv.txn({ writes: writes.splice(0, 100) })
    // This lease is newer than the data.
    ttls.delete(1n)
    const requests = (['range', 'getAll', 'leaseTtl', 'leasedKeys'] as const).map((name) => vi.spyOn(kv, name))

    const reader = { kv, batchSize: 128, sizeBytes: 200_000, onState: () => {} }
    const locks = await readNamedKeys(reader, (await listLockedKeys(reader, new Map(), ttls)) ?? [])
    const expected = Array.from({ length: 500 }, (_, index) => `key${index + 1} holder ${index + 1}`)
    expect(new Set(locks.map(({ key, value, lease }) => `${key} ${value} ${lease}`))).toEqual(new Set(expected))
    expect(requests.reduce((sum, { mock }) => sum + mock.calls.length, 0)).toBeLessThan(15)

    // This is how 3.5.6 answers above its quota.
    const answered = 'etcdserver: mvcc: database space exceeded'
    vi.spyOn(kv, 'getAll').mockRejectedValue(
      new KvError({ host: 'local', tried: 'read keys', reason: 'no-space', answered }),
    )
    const names = locks.map(({ key }) => key)
    expect(await readNamedKeys(reader, names)).toEqual(locks)
  },
)
