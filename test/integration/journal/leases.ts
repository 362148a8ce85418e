import { randomBytes } from 'node:crypto'

import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { directClient } from '../keys/client.ts'
import type { Site } from '../support/site.ts'

/** Gives each lease one key. Returns the last revision. */
export function grantLeases(site: Site, prefix: string, count: number, ttlS: number): Promise<number> {
  return withClient(site, async (kv) => {
    await inParallel(Array.from({ length: count }), async () => {
      const lease = randomBytes(8).readBigUInt64BE() >> 1n
      await kv.grantLease(lease, ttlS)
      await kv.txn({ writes: [{ type: 'put', key: Buffer.from(`${prefix}${lease}`), value: Buffer.of(), lease }] })
    })
    return (await kv.head()).revision
  })
}

/** The number of keys with each TTL. */
export function ttlsUnder(site: Site, prefix: string): Promise<Record<number, number>> {
  return withClient(site, async (kv) => {
    const counts: Record<number, number> = {}
    await inParallel((await kv.range(prefixRange(Buffer.from(prefix)))).kvs, async ({ lease }) => {
      const ttlS = (await kv.leaseTtl(lease)) ?? 0
      counts[ttlS] = (counts[ttlS] ?? 0) + 1
    })
    return counts
  })
}

export async function withClient<T>(site: Site, work: (kv: KvClient) => Promise<T>): Promise<T> {
  const kv = await directClient(site)
  try {
    return await work(kv)
  } finally {
    kv.close()
  }
}

export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const remaining = items.values()
  const worker = async (): Promise<void> => {
    for (const item of remaining) await work(item)
  }
  await Promise.all(Array.from({ length: 200 }, worker))
}
