import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import { diffJson, keysDiffOf, type KeysDiffJson } from '#features/keys/diff.ts'
import { ChangeCollector } from '#features/keys/log/collector.ts'
import { newKeyRestorePlan } from '#features/keys/restore/plan.ts'
import { readKeyRestoreRequest } from '#features/keys/restore/request.ts'
import { findLost } from '#features/keys/restore/verify.ts'
import { writeSteps } from '#features/keys/restore/write.ts'
import { selectionOf } from '#features/keys/selection.ts'
import { readFile } from '#features/past/keys/snapshot.ts'
import { readPresentKeys, withSpools } from '#features/past/keys/spools.ts'
import { readTimeline } from '#features/past/keys/timeline.ts'
import { deleteKeys, fillKeys } from '../../../integration/keys/client.ts'
import { cluster, reading } from '../../../unit/observe/samples.ts'
import { sampleSession } from '../../../unit/session/sample-session.ts'
import { someReleases, startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'

const count = 64_000
/** What may stay in memory: fixed buffers, and for each key so much that a million fit into 300 MiB with the rest. */
const mostBytes = 4 * 2 ** 20 + count * 110
const { signal } = new AbortController()

describe.each(someReleases.slice(-1))('64,000 keys with etcd $version', { timeout: 180_000 }, ({ tarball }) => {
  let etcd: LocalEtcd
  let kv: KvClient
  let revision: number
  let from: string
  const requests = { range: 0, txn: 0 }
  const selection = selectionOf('many/', {})
  beforeAll(async () => {
    etcd = await startEtcd(tarball)
    kv = etcd.client()
    revision = await fillKeys(kv, 'many/', count, 100)
    from = join(etcd.folder, 'many.db')
    await etcd.etcdctl('snapshot', 'save', from)
    await deleteKeys(kv, 'many/')
    // A spy would keep all requests and answers in memory.
    const [range, txn] = [kv.range.bind(kv), kv.txn.bind(kv)]
    kv.range = (...args) => (requests.range++, range(...args))
    kv.txn = (...args) => (requests.txn++, txn(...args))
  }, 120_000)
  afterAll(async () => {
    kv.close()
    await etcd.stop()
  })

  test('the log takes one deletion of them all in small batches, and lists it as one change', async () => {
    const collector = new ChangeCollector(selection)
    const memory = await memoryGauge()
    for await (const events of kv.events(revision + 1, revision + 1)) {
      if (collector.changes.length === 0) await memory.read()
      collector.add(events)
    }
    expect(collector.changes).toMatchObject([{ kind: 'deleted', count, common: 'many/0' }])
    expect(memory.peakBytes).toBeLessThan(mostBytes)
  })

  test('a diff lists them all in order, with little memory', async () => {
    const memory = await memoryGauge()
    const pieces: string[] = []
    await withSpools(etcd.folder, async (newSpool) => {
      const keys = { ...selection, newSpool }
      const wanted = { kind: 'from', from, revision: undefined, skipHashCheck: false } as const
      const past = await readFile(wanted, keys, { onProgress() {} })
      const diff = await keysDiffOf(past, await readPresentKeys(kv, keys), { limit: Infinity, values: true })
      for await (const piece of diffJson(diff)) if (pieces.push(piece) === 1) await memory.read()
    })
    const { counts, keys } = JSON.parse(pieces.join('')) as KeysDiffJson
    expect([counts.deleted, keys.length]).toEqual([count, count])
    expect(keys.findIndex(({ key }, index) => Number(key.slice(5)) !== index)).toBe(-1)
    expect(memory.peakBytes).toBeLessThan(mostBytes)
  })

  test('a restore needs little memory, and full transactions and pages', async () => {
    const session = sampleSession({
      cluster: cluster(),
      state: { snapshotFolder: () => etcd.folder },
      signal,
      emit() {},
    })
    const options = { revision: `${revision}` }
    const request = await readKeyRestoreRequest('many/', options)
    const head = await kv.head()
    const member = { kv, observed: reading().observed, ...head, timeline: () => readTimeline(session, head) }
    Object.assign(requests, { range: 0, txn: 0 })
    const memory = await memoryGauge()
    await withSpools(etcd.folder, async (newSpool) => {
      const plan = await newKeyRestorePlan({ ...request, session, member, newSpool }, request, options, async () => {})
      await memory.read()
      const limits = { operations: 128, requestBytes: 2 ** 20 }
      expect(await writeSteps(plan.file, { kv, limits, signal, onProgress() {} })).toMatchObject({ written: count })
      await deleteKeys(kv, 'many/063999')
      const { again, later } = await findLost(kv, selection, plan, memory.read)
      expect([again.map(String), later]).toEqual([['many/063999'], []])
    })
    expect(memory.peakBytes).toBeLessThan(mostBytes)
    expect(requests.txn).toBe(count / 128 + 1)
    // The keys are read once from the history, and in two rounds of the check.
    expect(requests.range).toBeLessThan((3 * count) / 700)
  })
})

/** Measures how much more memory is in use than at the call, without garbage. */
async function memoryGauge(): Promise<{ peakBytes: number; read: () => Promise<void> }> {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const usedBytes = async (): Promise<number> => {
    // Buffers are freed only after the collection that finds them.
    for (let round = 0; round < 2; round++) await nextTurn(collect())
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const before = await usedBytes()
  const gauge = {
    peakBytes: 0,
    read: async () => void (gauge.peakBytes = Math.max(gauge.peakBytes, (await usedBytes()) - before)),
  }
  return gauge
}
