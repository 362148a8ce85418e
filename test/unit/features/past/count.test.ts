import { expect, test, vi } from 'vitest'

import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { allKeys, type KeyValue } from '#etcd/kv/model.ts'
import { eachKey } from '#features/past/api.ts'
import { stopClock } from '../../../clock.ts'

test('a long reading of keys shows their count every five seconds', async () => {
  stopClock()
  async function* pages() {
    for (let page = 0; page < 12; page++)
      yield Array.from({ length: 1000 }, (_, index) => ({ key: Buffer.from('k'), version: index }))
  }
  // Each page takes a second.
  const take = ({ version }: KeyValue): void => void (version === 0 && vi.advanceTimersByTime(1000))
  const states: unknown[] = []
  await task(
    (event) => void (event.type === 'progress' && states.push(event.state)),
    { id: 'read', what: 'read' },
    (_, onKey) => eachKey({ pages } as unknown as KvClient, { range: allKeys, onKey }, { revision: 1 }, take),
  )
  expect(states).toEqual(['5,000 keys read', '10,000 keys read'])
})
