import { inParallel } from '#base/in-parallel.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { allKeys, type KeyValue } from '#etcd/kv/model.ts'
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
const maxSingleRequests = 200

const parallelTransactions = 4

/**
 * Reads the named keys: a few with one request each, and many in transactions. Above its quota, etcd before 3.5.7
 * refuses even a transaction that only reads. `known` has earlier states of keys, and only saves memory.
 */
export async function readNamedKeys(
  { kv, batchSize }: KeyReader,
  names: Iterable<string>,
  known: ReadonlyMap<string, Lock> = new Map(),
): Promise<Lock[]> {
  const keys = [...new Set(names)]
  const asLocks = (found: readonly KeyValue[]): Lock[] => found.map((each) => sharingMemory(lockOf(each), known))
  const readEach = async (): Promise<Lock[]> =>
    (await inParallel(keys, async (key) => asLocks((await kv.range({ key: latin1KeyBytes(key) })).kvs))).flat()
  if (keys.length <= maxSingleRequests) return readEach()
  const batches = Map.groupBy(keys, (_, index) => Math.floor(index / batchSize)).values()
  const readBatch = async (batch: string[]): Promise<Lock[]> => asLocks(await kv.getAll(batch.map(latin1KeyBytes)))
  try {
    return (await inParallel(batches, readBatch, parallelTransactions)).flat()
  } catch (error) {
    if (!failedWith(error, 'no-space')) throw error
    return readEach()
  }
}

/** Returns an equal lock that takes no memory for what `known` has already. */
function sharingMemory(lock: Lock, known: ReadonlyMap<string, Lock>): Lock {
  const other = known.get(lock.key)
  if (other?.value !== lock.value) return lock
  const { lease, createRevision, version } = lock
  const isSame = other.lease === lease && other.createRevision === createRevision && other.version === version
  return isSame ? other : { ...other, lease, createRevision, version }
}

/**
 * Lists the keys that may be locks: those of all leases with a short TTL. Adds the TTLs that it reads to `ttls`.
 * `restoredTtls` has the TTLs of the leases in the restored data. Returns undefined if this takes too long: etcd needs
 * one request for the TTL of each lease.
 */
export async function listLockedKeys(
  reader: KeyReader,
  ttls: Map<bigint, number>,
  restoredTtls: ReadonlyMap<bigint, number> | undefined,
): Promise<string[] | undefined> {
  const { kv, onState } = reader
  const endMs = Date.now() + maxListingMs
  const leases = await kv.leases()
  const areMany = leases.length > maxSingleRequests
  const isScanFaster = areMany && reader.sizeBytes < bytesForLease * leases.length
  // Give the scan only half of the time. On a slow connection, the requests for each lease need the other half.
  const scanned = isScanFaster ? await scanLeasedKeys(reader, endMs - maxListingMs / 2) : undefined
  const keys: string[] = []
  let isComplete = true
  let done = 0
  await inParallel(scanned?.keys() ?? leases, async (id) => {
    if (!(isComplete &&= Date.now() <= endMs)) return
    if (++done % 1000 === 0) onState(`${done} of ${scanned?.size ?? leases.length} leases`)
    // Use the restored TTLs only if there are many leases: a client that chooses its own lease IDs may have granted the
    // same ID again, with another TTL.
    const ttlS = ttls.get(id) ?? (areMany ? restoredTtls?.get(id) : undefined) ?? (await kv.leaseTtl(id)) ?? 0
    ttls.set(id, ttlS)
    if (ttlS > maxLockTtlS) return
    for (const key of scanned?.get(id) ?? (await kv.leasedKeys(id)).map((each) => each.toString('latin1')))
      keys.push(key)
  })
  return isComplete ? keys.toSorted() : undefined
}

const maxListingMs = 30_000

/** One request for a lease takes about as long as scanning this many bytes of keys. */
const bytesForLease = 8 * 1024

/** Returns the keys of each lease, or undefined if the time is up. */
async function scanLeasedKeys({ kv, onState }: KeyReader, endMs: number): Promise<Map<bigint, string[]> | undefined> {
  const byLease = new Map<bigint, string[]>()
  let done = 0
  // Read the values too, because with `keysOnly` etcd 3.7 leaves out the leases.
  for await (const page of kv.pages(allKeys)) {
    if (Date.now() > endMs) return undefined
    onState(`${(done += page.length)} keys`)
    for (const { key, lease } of page) {
      if (lease === 0n) continue
      // Most leases have one key, and a push into an empty array reserves room for seventeen.
      const name = key.toString('latin1')
      if (byLease.get(lease)?.push(name) === undefined) byLease.set(lease, [name])
    }
  }
  return byLease
}

/** Keys are arbitrary bytes. They are kept in Latin-1 strings, which have one character for each byte. */
export function latin1KeyBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1')
}
