import type { Connection } from '../../test/instruments/grpc.ts'
import { encode } from '../../test/instruments/protobuf.ts'
import { seededRandom } from '../../test/instruments/seeded.ts'
import { cachedSnapshot, compressibleValue } from '../large/database.ts'
import type { Release } from '../release.ts'
import type { Size } from './sizes.ts'

export const allKeysPrefix = '/data/'
/** A tenth of the keys has this prefix, and none of these has a lease. */
export const deletedPrefix = `${allKeysPrefix}deleted/`
/** Exists with every seed. */
export const knownKey = `${deletedPrefix}known`

const batch = 100

/** Returns a snapshot whose prefixes, lengths of keys and values, and TTLs are drawn from the seed. */
export function seededSnapshot(size: Size, seed: number, release: Pick<Release, 'version' | 'folder'>) {
  return cachedSnapshot(`${size.keys}-keys-${size.leases}-leases-seed-${seed}`, release, (connection) =>
    fill(connection, size, seededRandom(seed)),
  )
}

async function fill({ call }: Connection, { keys, meanValueBytes, leases }: Size, random: () => number): Promise<void> {
  const below = (limit: number): number => Math.floor(random() * limit)
  const word = (): string =>
    random()
      .toString(36)
      .slice(2, 5 + below(8))
  const kinds = Array.from({ length: 5 + below(40) }, word)
  const owners = Array.from({ length: 20 + below(2000) }, word)
  // Few kinds have most of the keys, and few values most of the bytes.
  const skew = 1 + 2 * random()
  const skewed = (choices: readonly string[]): string => choices[Math.floor(random() ** skew * choices.length)] ?? ''
  const valueBytes = (): number => Math.ceil(meanValueBytes * (skew + 1) * random() ** skew)

  // No lease expires during a run.
  for (let first = 1; first <= leases; first += batch) {
    const ids = Array.from({ length: Math.min(batch, leases - first + 1) }, (_, index) => first + index)
    const grant = (id: number) => encode([1, 86_400 + below(86_400)], [2, id])
    await Promise.all(ids.map((id) => call('/etcdserverpb.Lease/LeaseGrant', grant(id), 60_000)))
  }
  let unusedLease = 1
  const put = (number: number): [number, Buffer] => {
    const isDeleted = number % 10 === 0
    const name = `${skewed(owners)}/${word()}-${number}`
    const key =
      number === 0 ? knownKey : isDeleted ? `${deletedPrefix}${name}` : `${allKeysPrefix}${skewed(kinds)}/${name}`
    const lease = !isDeleted && unusedLease <= leases && random() < (2 * leases) / keys ? unusedLease++ : undefined
    return [2, encode([2, encode([1, Buffer.from(key)], [2, compressibleValue(key, valueBytes())], [3, lease])])]
  }
  for (let first = 0; first < keys; first += batch) {
    const puts = Array.from({ length: batch }, (_, index) => put(first + index))
    await call('/etcdserverpb.KV/Txn', encode(...puts), 60_000)
  }
}
