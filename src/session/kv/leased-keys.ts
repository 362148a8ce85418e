import { inParallel } from '#base/in-parallel.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { allKeys } from '#etcd/kv/model.ts'
import { lockOf, maxLockTtlS, type Lock } from '#etcd/snapshot/locks.ts'

/** A member, and how to read many keys from it. */
export interface KeyReader {
  kv: KvClient
  /** Its `max-txn-ops`. */
  batchSize: number
  /** The size of its data. */
  sizeBytes: number
  onState(state: string): void
}

/** Up to this number of keys or leases, each gets its own request. */
const few = 200

/** Reads single keys. Only many of them share a request, as etcd 3.4 refuses any transaction above its quota. */
export async function readKeys({ kv, batchSize }: KeyReader, names: Iterable<string>): Promise<Lock[]> {
  const keys = [...new Set(names)].map(keyBytes)
  if (keys.length <= few)
    return (await inParallel(keys, (key) => kv.range({ key }))).flatMap(({ kvs }) => kvs.map(lockOf))
  const batches = Map.groupBy(keys, (_, index) => Math.floor(index / batchSize)).values()
  return (await inParallel(batches, (batch) => kv.getAll(batch), 4)).flat().map(lockOf)
}

/**
 * Lists the keys of all short leases, and completes `ttls`. `ofData` has the TTLs of the leases in the restored data.
 * Returns undefined if that takes too long: etcd has no request for the TTLs of several leases.
 */
export async function listLockedKeys(
  reader: KeyReader,
  ttls: Map<bigint, number>,
  ofData: ReadonlyMap<bigint, number> | undefined,
): Promise<string[] | undefined> {
  const { kv, onState } = reader
  const endMs = Date.now() + maxListingMs
  const leases = await kv.leases()
  const areMany = leases.length > few
  const isScanFaster = areMany && reader.sizeBytes < bytesForLease * leases.length
  // On a slow link, the requests for each lease need the other half of the time.
  const scanned = isScanFaster ? await scanLeasedKeys(reader, endMs - maxListingMs / 2) : undefined
  let done = 0
  const lists = await inParallel(scanned?.keys() ?? leases, async (id) => {
    if (Date.now() > endMs) return undefined
    if (++done % 1000 === 0) onState(`${done} of ${scanned?.size ?? leases.length} leases`)
    // Clients that choose their own IDs may have granted the same one again, with another TTL.
    const ttlS = ttls.get(id) ?? (areMany ? ofData?.get(id) : undefined) ?? (await kv.leaseTtl(id)) ?? 0
    ttls.set(id, ttlS)
    if (ttlS > maxLockTtlS) return []
    return scanned?.get(id) ?? (await kv.leasedKeys(id)).map((key) => key.toString('latin1'))
  })
  return lists.every((keys) => keys !== undefined) ? lists.flat() : undefined
}

const maxListingMs = 30_000

/** A request for a lease takes about as long as reading this much in pages. */
const bytesForLease = 8 * 1024

/** Returns the keys of each lease, or undefined if the time is up. */
async function scanLeasedKeys({ kv, onState }: KeyReader, endMs: number): Promise<Map<bigint, string[]> | undefined> {
  const byLease = new Map<bigint, string[]>()
  let done = 0
  // With `keysOnly`, etcd 3.7 leaves out the leases.
  for await (const page of kv.pages(allKeys)) {
    if (Date.now() > endMs) return undefined
    onState(`${(done += page.length)} keys`)
    for (const { key, lease } of page) {
      if (lease === 0n) continue
      const keys = byLease.get(lease) ?? []
      keys.push(key.toString('latin1'))
      byLease.set(lease, keys)
    }
  }
  return byLease
}

export function keyBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1')
}
