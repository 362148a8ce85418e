import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, test } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import type { KeyEvent } from '#etcd/kv/model.ts'
import { readLeaseTtls } from '#etcd/snapshot/continued-file.ts'
import { replayJournal, type TtlSources } from '#features/journal/api.ts'
import { LeaseUses, ttlGuesser } from '#features/journal/leases.ts'
import { someReleases, startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'
import { localHost } from './local-host.ts'

// prettier-ignore
test.each<[string, Record<string, number>, string, number | undefined]>([
  ['the median of its directory', { '/s/a': 10, '/s/b': 900, '/s/c': 900, '/t/a': 5 }, '/s/x', 900],
  ['the nearest directory', { '/app/locks/a': 10, '/app/s/a': 900, '/app/s/b': 900 }, '/app/locks/x', 10],
  ['a parent with several parts', { '/events/ns1/a': 3600, '/events/ns2/a': 3600 }, '/events/ns3/a', 3600],
  ['no single neighbour', { '/app/sessions/a': 900, '/app/sessions/b': 900 }, '/app/locks/x', undefined],
  ['never the root', { '/a/1': 900, '/b/1': 900 }, '/c/1', undefined],
  ['the first word of a flat key', { 'session-1': 900, 'lock-1': 5 }, 'session-2', 900],
])('a guess uses %s', (_, examples, key, expected) => {
  expect(ttlGuesser(Object.entries(examples).map(([name, ttlS]) => ({ key: name, ttlS })))(key)).toBe(expected)
})

test('a lease ends in a revision that deletes all its keys and nothing else', () => {
  const event = (modRevision: number, key: string, lease?: bigint): KeyEvent => ({
    type: lease === undefined ? 'delete' : 'put',
    key: Buffer.from(key),
    value: Buffer.of(),
    createRevision: 1,
    modRevision,
    version: 1,
    lease: lease ?? 0n,
  })
  const uses = new LeaseUses()
  uses.add([
    event(2, 'a', 1n),
    event(2, 'b', 1n),
    event(2, 'c', 2n),
    event(2, 'd', 3n),
    event(2, 'e', 4n),
    event(2, 'f', 4n),
  ])
  const deletions = [event(3, 'a'), event(3, 'b'), event(4, 'c'), event(4, 'd'), event(5, 'e')]
  expect(uses.add(deletions)).toEqual(new Map([[1n, 3]]))
  expect(uses.keys()).toEqual(new Map([[4n, ['f']]]))
})

const release = someReleases.at(-1)

describe.skipIf(release === undefined)('the TTLs of a replay, with a real etcd', () => {
  const [day, signal] = [86_400, new AbortController().signal]
  let etcd: LocalEtcd
  let kv: KvClient
  let host: Awaited<ReturnType<typeof localHost>>
  let base: { file: string; revision: number; timeMs: number }
  beforeEach(async () => {
    etcd = await startEtcd(release!.tarball, ['--heartbeat-interval=10', '--election-timeout=50'])
    kv = etcd.client()
    // Each run has time for two leases.
    host = await localHost(etcd, 'node1', (text) =>
      text.replace('read -r lease && [ "$(date +%s)" -le "$deadline" ]', 'read -r lease && [ "$asked" -lt 2 ]'),
    )
    await grant(100n, day, '/sessions/old')
    // A run also reads the revision of the backup, and would spend its time on that lease.
    await etcd.etcdctl('put', 'plain', '1')
    base = { timeMs: Date.now(), ...(await host.backUp()) }
  })
  afterEach(async () => {
    kv.close()
    await etcd.stop()
  })

  async function grant(lease: bigint, ttlS: number, key: string): Promise<number> {
    await kv.grantLease(lease, ttlS)
    return (await kv.txn({ writes: [{ type: 'put', key: Buffer.from(key), value: Buffer.of(), lease }] })).revision
  }
  async function replay(revision: number, sources: TtlSources = {}) {
    const file = join(etcd.folder, 'replayed.db')
    const guesses = await replayJournal({ base, journal: await host.copied(), revision, file, signal, sources })
    return { guesses, ttls: await readLeaseTtls(file, signal) }
  }

  test('other sources and later runs know what a run had no time for', async () => {
    let revision = 0
    for (const id of [1, 2, 3, 4, 5]) revision = await grant(BigInt(id), 1000 * id, `/each${id}/key`)
    const truth = new Map([...[1, 2, 3, 4, 5].map((id) => [BigInt(id), 1000 * id] as const), [100n, day]])
    await host.run()
    expect((await replay(revision)).guesses).toMatchObject([1, 2, 3].map(() => ({ keys: 1, mostS: 60 })))
    const later = await etcd
      .etcdctl('snapshot', 'save', join(etcd.folder, 'later.db'))
      .then(() => join(etcd.folder, 'later.db'))
    expect(await replay(revision, { stored: [{ read: () => readLeaseTtls(later, signal) }] })).toEqual({
      guesses: [],
      ttls: truth,
    })
    // These runs find no changes, and must be copied all the same.
    for (const _ of [1, 2]) expect(await host.run()).toMatchObject({ code: 0 })
    expect(await replay(revision)).toEqual({ guesses: [], ttls: truth })
  })

  test('a guess comes from the same prefix, but a lease that has ended gets no more than its life', async () => {
    await grant(1n, 5, '/sessions/lock')
    let revision = 0
    for (const id of [2n, 3n, 4n, 5n]) revision = await grant(id, day, `/sessions/${id}`)
    await kv.revokeLease(1n)
    await host.run()
    const { guesses, ttls } = await replay(revision)
    expect(guesses).toEqual([
      { prefix: '/sessions/', keys: 3, leastS: ttls.get(1n), mostS: day, locks: ['/sessions/lock'] },
    ])
    expect(ttls.get(1n)).toBeLessThanOrEqual(Math.ceil((Date.now() - base.timeMs) / 1000))
    expect([2n, 3n, 4n, 5n].map((id) => ttls.get(id))).toEqual([day, day, day, day])
  })
})
