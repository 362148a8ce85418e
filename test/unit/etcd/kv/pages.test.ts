import { expect, test, vi } from 'vitest'

import { KvClient } from '#etcd/kv/client.ts'
import type { Grpc } from '#etcd/kv/grpc.ts'
import { allKeys, prefixRange, type KeyValue } from '#etcd/kv/model.ts'

const count = 200_000
const value = Buffer.alloc(0)

test.each([
  ['all keys', allKeys, (index: number) => `/app/s${index % 50}/k${index}`],
  ['a prefix', prefixRange(Buffer.from('/app/')), (index: number) => `/app/long/${index}`],
  [
    'long directories',
    allKeys,
    (index: number) => `/registry/${['configmaps', 'deployments', 'pods'][index % 3]}/space-${index % 53}/${index}`,
  ],
  ['the highest bytes', allKeys, (index: number) => `\xff\xff${index.toString(4).replaceAll('3', '\xff')}`],
])('the pages of %s do not make etcd count all further keys again and again', async (_, range, nameOf) => {
  const names = Array.from({ length: count }, (_, index) => nameOf(index)).toSorted()
  const kv = new KvClient({} as Grpc)
  let counted = 0
  const requests = vi.spyOn(kv, 'range').mockImplementation(async ({ key, end }, { limit = 0 } = {}) => {
    const [from, to] = [
      placeOf(names, key),
      end === undefined || end.equals(Buffer.of(0)) ? count : placeOf(names, end),
    ]
    counted += to - from
    const kvs = names
      .slice(from, Math.min(to, from + limit))
      .map((name) => ({ key: Buffer.from(name, 'latin1'), value }) as KeyValue)
    return { revision: 7, clusterId: '', kvs, more: to - from > limit, count: to - from }
  })
  const found: string[] = []
  for await (const page of kv.pages(range)) for (const { key } of page) found.push(key.toString('latin1'))
  expect(found.join() === names.join()).toBe(true)
  expect(counted / count).toBeLessThan(15)
  expect(requests.mock.calls.length).toBeLessThan(count / 500)
  expect(new Set(requests.mock.calls.slice(1).map(([, options]) => options?.revision))).toEqual(new Set([7]))
})

function placeOf(names: readonly string[], key: Buffer): number {
  const name = key.toString('latin1')
  let [low, high] = [0, names.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((names[middle] ?? '') < name) low = middle + 1
    else high = middle
  }
  return low
}
