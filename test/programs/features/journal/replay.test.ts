import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

import * as fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import { allKeys, type KeyValue, type Write } from '#etcd/kv/model.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { readPresentKeysHash } from '#etcd/snapshot/continued-file.ts'
import { readKeysHash } from '#etcd/snapshot/snapshot-status.ts'
import { replayJournal } from '#features/journal/api.ts'
import { mustRun } from '../../../lab/process.ts'
import { cachedReleases } from '../../../lab/releases/prepare.ts'
import { startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'
import { localHost } from './local-host.ts'

/** The newest release of each series that this machine has. */
const releases = [...new Map(cachedReleases().map((each) => [minorSeries(each.version), each])).values()]
const signal = new AbortController().signal
const quick = ['--heartbeat-interval=10', '--election-timeout=50']

/** Few bytes, so that keys are written again and ranges meet them. */
const key = fc
  .uint8Array({ minLength: 1, maxLength: 3 })
  .map((bytes) => Buffer.from(bytes.map((byte) => [0, 10, 34, 125, 255][byte % 5]!)))
const value = fc.oneof({ weight: 8, arbitrary: fc.uint8Array() }, fc.uint8Array({ minLength: 4000, maxLength: 9000 }))
/** JSON.parse would take the first two for the same. */
const leases = [0x7fff_ffff_ffff_ff01n, 0x7fff_ffff_ffff_ff02n, 3n]
const lease = fc.constantFrom(...leases)
const put = fc.record({
  type: fc.constant('put' as const),
  key,
  value: value.map((bytes) => Buffer.from(bytes)),
  lease: fc.option(lease, { freq: 2, nil: 0n }),
})
const deletion = fc.record({
  type: fc.constant('delete' as const),
  key,
  end: fc.option(key, { freq: 2, nil: undefined }),
})
const action = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.uniqueArray(put, { minLength: 1, maxLength: 6, selector: (each) => each.key.toString('hex') }),
  },
  // etcd refuses a transaction that deletes what it puts.
  fc.tuple(deletion, put).filter(([range, other]) => other.key.compare(range.key) < 0),
  fc.tuple(deletion),
  lease.map((revokes) => ({ revokes })),
)
const round = fc.record({
  actions: fc.array(action, { minLength: 15, maxLength: 25 }),
  compacts: fc.boolean(),
  choice: fc.nat(),
})

test.skipIf(releases.length === 0)('this machine has releases of etcd', () => expect(releases).not.toEqual([]))

test.for(releases)(
  'on $version, a backup and the journal give the keys of any revision',
  { timeout: 180_000 },
  async ({ tarball, version }) => {
    const etcd = await started(tarball, quick)
    const [kv, hosts] = [clientOf(etcd), [await localHost(etcd, 'node-1'), await localHost(etcd, 'node-2')]]
    // Each release gets another history.
    const seed = (fc.readConfigureGlobal().seed ?? 1) + Number(version.split('.')[1])
    const rounds = await fc.sample(fc.noBias(round), { seed, numRuns: 4 })
    const truth = new Map<number, KeyValue[]>()
    const backups = [await hosts[0]!.backUp()]
    for (const [index, { actions, compacts }] of rounds.entries()) {
      // A lease that was revoked comes back with the same ID.
      for (const id of leases) if (index === 0) await kv.grantLease(id, 5000)
      for (const each of actions) {
        if ('revokes' in each) await kv.revokeLease(each.revokes).then(() => kv.grantLease(each.revokes, 5000))
        else await kv.txn({ writes: each })
        const { revision, kvs } = await kv.range(allKeys)
        truth.set(revision, kvs)
      }
      // The second host has only the middle, and the first one loses that by a compaction.
      for (const host of index === 0 ? hosts : [hosts[index === 1 ? 1 : 0]!])
        expect(await host.run()).toMatchObject({ code: 0 })
      if (compacts || index === 1) await etcd.etcdctl('compact', '--physical', String((await kv.head()).revision))
      if (index % 2 === 1) backups.push(await hosts[0]!.backUp())
    }
    const journal = await hosts[0]!.copied()
    const last = backups.at(-1)!
    expect(journal.spans).toEqual([{ from: 2, to: last.revision }])
    const replay = async (base: (typeof backups)[0], revision: number): Promise<string> => {
      const file = join(etcd.folder, `${base.revision}-to-${revision}.db`)
      expect(await replayJournal({ base, journal, revision, file, signal })).toEqual([])
      return file
    }

    for (const base of backups.slice(0, -1))
      expect(await readPresentKeysHash(await replay(base, last.revision), signal)).toBe(
        await readPresentKeysHash(last.file, signal),
      )
    expect(await readPresentKeysHash(await replay(backups[0]!, last.revision - 1), signal)).not.toBe(
      await readPresentKeysHash(last.file, signal),
    )

    for (const [index, base] of backups.slice(0, -1).entries()) {
      const revision = base.revision + 1 + (rounds[index]!.choice % (last.revision - base.revision))
      const file = await replay(base, revision)
      const copy = await restored(etcd, tarball, file)
      const client = clientOf(copy)
      expect(await client.range(allKeys), `revision ${revision}`).toMatchObject({ revision, kvs: truth.get(revision) })
      expect(await hashOf(copy)).toBe((await readKeysHash(file))?.hash)
      for (const id of new Set(truth.get(revision)!.flatMap((each) => each.lease || []))) {
        expect(await copy.etcdctl('lease', 'timetolive', id.toString(16))).toContain('granted with TTL(5000s)')
        await client.revokeLease(id)
      }
      expect((await client.range(allKeys)).kvs).toEqual(truth.get(revision)!.filter((each) => each.lease === 0n))
    }
  },
)

const ends = releases.filter((_, index) => index === 0 || index === releases.length - 1)

test.for(ends)(
  'on $version, a large replay keeps users, and etcd can change all of it',
  { timeout: 180_000 },
  async ({ tarball }) => {
    const etcd = await started(tarball, [...quick, '--max-txn-ops=1000'])
    const [kv, host] = [clientOf(etcd), await localHost(etcd)]
    await etcd.etcdctl('role', 'add', 'reader')
    await etcd.etcdctl('put', 'untouched', '1')
    await etcd.etcdctl('put', 'untouched', '2')
    const base = await host.backUp()
    // More than 2000 leaves, and a value that is larger than all buffers.
    for (let batch = 0; batch < 10; batch++) {
      const writes = Array.from({ length: 450 }, (_, index): Write => ({
        type: 'put',
        key: Buffer.from(`k${batch}/${index}`),
        value: Buffer.alloc(1500, index),
      }))
      await kv.txn({ writes })
    }
    await kv.txn({ writes: [{ type: 'put', key: Buffer.from('large'), value: randomBytes(1_400_000) }] })
    await kv.grantLease(7n, 5000)
    const { revision } = await kv.txn({
      writes: [{ type: 'put', key: Buffer.from('leased'), value: Buffer.alloc(0), lease: 7n }],
    })
    const later = await etcd
      .etcdctl('snapshot', 'save', join(etcd.folder, 'later.db'))
      .then(() => join(etcd.folder, 'later.db'))
    await kv.revokeLease(7n)
    expect(await host.run()).toMatchObject({ code: 0 })

    const file = join(etcd.folder, 'replayed.db')
    expect(await replayJournal({ base, journal: await host.copied(), revision, file, signal })).toMatchObject([
      { prefix: 'leased', keys: 1 },
    ])
    expect(await readPresentKeysHash(file, signal)).toBe(await readPresentKeysHash(later, signal))
    const copy = await restored(etcd, tarball, file)
    expect(await hashOf(copy)).toBe((await readKeysHash(file))?.hash)
    expect(await copy.etcdctl('role', 'list')).toBe('reader\n')
    expect(await copy.etcdctl('lease', 'timetolive', '7', '--keys')).toMatch(/TTL\([1-6]?\ds\).*\[leased\]/)
    expect(await copy.etcdctl('del', 'k', '--prefix')).toBe('4500\n')
    await copy.etcdctl('compact', '--physical', String(revision + 1))
    await copy.etcdctl('snapshot', 'save', join(etcd.folder, 'changed.db'))
    await tool(etcd, 'status', join(etcd.folder, 'changed.db'))
    expect(await copy.etcdctl('get', 'untouched', '--print-value-only')).toBe('2\n')
  },
)

async function started(tarball: string, flags: readonly string[]): Promise<LocalEtcd> {
  const etcd = await startEtcd(tarball, flags)
  onTestFinished(() => etcd.stop())
  return etcd
}

function clientOf(etcd: LocalEtcd): KvClient {
  const kv = etcd.client()
  onTestFinished(() => kv.close())
  return kv
}

function tool({ folder }: LocalEtcd, ...words: string[]): Promise<string> {
  const program = existsSync(join(folder, 'etcdutl')) ? 'etcdutl' : 'etcdctl'
  return mustRun(join(folder, program), ['snapshot', ...words], { env: { ETCDCTL_API: '3' } })
}

async function restored(etcd: LocalEtcd, tarball: string, file: string): Promise<LocalEtcd> {
  // This makes bbolt check all pages.
  await tool(etcd, 'status', file)
  await tool(etcd, 'restore', file, `--data-dir=${file}.data`)
  return started(tarball, [...quick, `--data-dir=${file}.data`])
}

async function hashOf(etcd: LocalEtcd): Promise<number> {
  return Number(/"hash":(\d+)/.exec(await etcd.etcdctl('endpoint', 'hashkv', '-w', 'json'))?.[1])
}
