import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, describe, expect, test, vi } from 'vitest'

import { until } from '../../clock.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Allowed } from '../../instruments/expect-unharmed.ts'
import { reportLine, startRecorder } from '../../instruments/recorder.ts'
import type { RecorderOptions, Report } from '../../instruments/recorder.ts'
import { fakeEtcd } from '../../unit/instruments/fake-etcd.ts'
import type { FakeEtcd, Faults } from '../../unit/instruments/fake-etcd.ts'

const folder = mkdtempSync(join(tmpdir(), 'recorder-'))
afterAll(() => rmSync(folder, { recursive: true }))
// The report lines are only useful in the output of integration tests.
vi.spyOn(console, 'log').mockImplementation(() => {})

const timeouts = { hashMs: 300, firstWriteMs: 60_000, writeMs: 60_000 }
/** For tests in which no answer is late. */
const patient = { timeouts: { ...timeouts, attemptMs: 60_000 } }
/** Short timeouts for tests in which operations fail. */
const impatient = { timeouts: { ...timeouts, writeMs: 700 } }

/** `during` starts after the first acknowledged write. */
async function record(
  faults: Faults,
  during: (seen: FakeEtcd['seen']) => Promise<void> = (seen) => until(() => seen.puts > 150 && seen.ranges > 60),
  options: Partial<RecorderOptions> = {},
): Promise<Report> {
  const { endpoints, seen, close } = await fakeEtcd(faults)
  try {
    const recorder = await startRecorder({ endpoints, seed: 1, rate: 1, ...patient, ...options })
    await during(seen)
    return await recorder.stop()
  } finally {
    close()
  }
}

/** Waits longer than the impatient timeouts. The requests before and after prove that the recorder has noticed all of that time. */
async function keepFailing(requests: () => number): Promise<void> {
  const furtherRequests = (before = requests()): Promise<void> => until(() => requests() > before + 20)
  await furtherRequests()
  await sleep(1200)
  await furtherRequests()
}

function expectHarmed(report: Report, by: string | RegExp, allowed: Allowed = {}): void {
  expect(() => expectUnharmed(report, allowed)).toThrow(by)
}

describe.concurrent('a recording', () => {
  test('finds no problem in a healthy cluster, and writes its history to a file', async () => {
    const historyFile = join(folder, 'history.jsonl')
    const begun = performance.now()
    const report = await record({}, undefined, { historyFile })
    const seconds = (performance.now() - begun) / 1000
    expectUnharmed(report)
    expect(report).toMatchObject({ seed: 1, failed: 0, ambiguous: 0, unreadable: 0, hash: { hash: 99 } })
    expect(report.hash?.members).toEqual(['node1', 'node2', 'node3'])
    const lines = readFileSync(historyFile, 'utf8').trim().split('\n')
    const kept = Object.groupBy(
      lines.map((line) => JSON.parse(line) as { type: string; outcome: string }),
      ({ type, outcome }) => `${type} ${outcome}`,
    )
    expect(kept['write acknowledged']).toHaveLength(report.acknowledged)
    expect(kept['put acknowledged']).toHaveLength(report.puts)
    expect(kept['read answered']).toHaveLength(report.reads)
    expect(kept['read failed'] ?? []).toHaveLength(report.failedReads)
    // The load is moderate: 4 writers with 50 writes a second, 3 readers with 40 reads and 3 putters with 10 puts.
    expect(report.acknowledged).toBeLessThan(200 * seconds)
    expect(report.reads).toBeLessThan(120 * seconds)
    expect(report.puts).toBeLessThanOrEqual(30 * seconds + 3)
  })

  test('reports one acknowledged write that was not stored', async () => {
    let dropped = ''
    const report = await record({
      put({ key }) {
        if (dropped === '' && key.includes('/once/')) dropped = key
        return key === dropped ? 'drop' : undefined
      },
    })
    expect(report).toMatchObject({ lost: 1, notLinearizable: 1 })
    expectHarmed(report, `lost: write 1 of ${dropped}, acknowledged by`)
  })

  test('reports lost writes of keys that are written repeatedly', async () => {
    const report = await record({
      put: ({ key, count }) => (count > 20 && key.includes('/chain/0-') ? 'drop' : undefined),
    })
    expect(report.lost).toBeGreaterThan(0)
    expectHarmed(report, /went back: writer0 on node\d/)
  })

  test('reports a write that a single member lacks', async () => {
    const report = await record({ blind: (member, key) => member === 'node3' && /once\/0-./.test(key) })
    expect(report.lost).toBeGreaterThan(0)
    expectHarmed(report, /lost: .*: node3 has nothing/)
  })

  test('reports reads that went back', async () => {
    const attempted = new Set<string>()
    const report = await record({
      stale: (member, key) => member === 'node2' && key.includes('/chain/'),
      // Writers must notice it too: their second attempt returns an older value than they had written.
      put({ member, value }) {
        if (member !== 'node1' || attempted.has(value)) return undefined
        attempted.add(value)
        return 'mute'
      },
    })
    expect(report.wentBack).toBeGreaterThan(0)
    expectHarmed(report, /went back: (reader|writer)\d+ on node2/)
  })

  test('reports a register that lost a put, with the operations that prove it', async () => {
    let dropped = 0
    const report = await record(
      { put: ({ key, count }) => (count > 60 && key.includes('/register/0') && ++dropped ? 'drop' : undefined) },
      // A put proves nothing if its answer came too late, or if no read of that register followed.
      () => until(() => dropped > 40),
    )
    expect(report).toMatchObject({ notLinearizable: 1, lost: 0 })
    expect(reportLine(report)).toContain('linearizable: NO, at 1 keys')
    const conflict =
      /not linearizable: \S+\/register\/0: (\d+) before (\d+): .*; \2 before \1: write of \2 by .*, then read of \1 by/
    expectHarmed(report, conflict)
  })

  test('reports a value that was never written, and no other problem', async () => {
    const report = await record({ invent: (member, key) => (member === 'node1' ? `99999 ${key}` : undefined) })
    expect(report.neverWritten).toBeGreaterThan(0)
    expect(report.wentBack).toBe(0)
    expectHarmed(report, /never written: .* is 99999/)
  })

  test('reports members whose hashes differ', async () => {
    const report = await record({ hash: (member) => (member === 'node3' ? 98 : 99) })
    expect(report.hash).toBeUndefined()
    expectHarmed(report, /hashkv at revision \d+ differs: node1 99 .*node3 98/)
  })

  test('reports answers of two clusters', async () => {
    const report = await record({ clusterId: (member) => (member === 'node3' ? 8 : 7) })
    expectHarmed(report, 'more than one cluster answered: 7, 8')
  })

  test('recognizes a write that was stored without an answer', async () => {
    let mute = 0
    const report = await record({ put: ({ count }) => (count % 5 === 0 && ++mute ? 'mute' : undefined) })
    expectUnharmed(report)
    expect(mute).toBeGreaterThan(1)
  })

  test('handles an attempt that is applied long after its timeout', async () => {
    let late = 0
    const faults: Faults = { put: ({ count }) => (count % 10 === 0 && ++late ? 'late' : undefined) }
    const enough = async () => {
      await until(() => late > 5)
      // By then the last late attempt has arrived.
      await sleep(1600)
    }
    expectUnharmed(await record(faults, enough, { timeouts }))
  })

  test('counts writes that no endpoint acknowledged in time as failed, and measures the gap', async () => {
    let refusing = false
    const report = await record(
      { put: () => (refusing ? 'refuse' : undefined) },
      async (seen) => {
        await sleep(200)
        refusing = true
        await keepFailing(() => seen.puts)
      },
      impatient,
    )
    expect(report.problems).toEqual([])
    // Each writer has at least one failed write.
    const { failed } = report
    expect(failed).toBeGreaterThanOrEqual(4)
    // Rejected writes are certainly not stored, but a slow answer may leave a doubt.
    expect(report.ambiguous).toBeLessThan(failed)
    expect(report.errors.join('\n')).toMatch(/node\d: etcdserver: mvcc: database space exceeded \(code 8\)/)
    expect(report.longestGapMs).toBeGreaterThan(1000)
    expect(report.longestGapBeganMs).toBeGreaterThan(100)
    expectHarmed(report, 'database space')
    expectHarmed(report, 'longest gap', { failed, longestGapMs: 1000 })
    expectUnharmed(report, { failed })
  })

  test('repeats a failed read on another member, and counts it as unreadable if no member answers in time', async () => {
    let reading = true
    const one = await record({ unreadable: (member) => member === 'node1' && reading }, async (seen) => {
      await until(() => seen.puts > 150 && seen.ranges > 60)
      reading = false
    })
    expect(one.failedReads).toBeGreaterThan(0)
    expect(one.unreadable).toBe(0)
    expectUnharmed(one)
    let refusing = false
    const all = await record(
      { unreadable: () => refusing },
      async (seen) => {
        refusing = true
        await keepFailing(() => seen.ranges)
        refusing = false
      },
      impatient,
    )
    expect(all.unreadable).toBeGreaterThan(0)
    expectHarmed(all, `${all.unreadable} at all`)
  })

  test('counts a failed write that may have been stored as ambiguous', async () => {
    let vanishing = false
    const report = await record(
      { put: () => (vanishing ? 'vanish' : undefined) },
      async (seen) => {
        vanishing = true
        const { puts } = seen
        await until(() => seen.puts > puts + 50)
      },
      impatient,
    )
    expect(report.problems).toEqual([])
    expect(report.failed).toBeGreaterThan(0)
    expect(report.ambiguous).toBe(report.failed)
  })

  test('can switch to other endpoints, and finally checks only the given members', async () => {
    const { endpoints, seen, close } = await fakeEtcd({ hash: (member) => (member === 'node3' ? 98 : 99) })
    const historyFile = join(folder, 'use.jsonl')
    const recorder = await startRecorder({ endpoints: endpoints.slice(0, 1), historyFile, timeouts })
    recorder.use({ endpoints: endpoints.slice(1) })
    const { ranges } = seen
    await until(() => seen.ranges > ranges + 60)
    const report = await recorder.stop({ members: ['node2'] })
    close()
    expectUnharmed(report)
    expect(report.hash?.members).toEqual(['node2'])
    const last = readFileSync(historyFile, 'utf8').trim().split('\n').slice(-20)
    expect(last.filter((line) => line.includes('"endpoint":"node1"'))).toEqual([])
  })

  test('fails to start if no endpoint answers', async () => {
    const endpoints = [{ name: 'node1', url: 'http://127.0.0.1:1' }]
    const started = startRecorder({ endpoints, timeouts: { firstWriteMs: 1000, writeMs: 300 } })
    await expect(started).rejects.toThrow(/no write was acknowledged within 1000 ms: node1: .*ECONNREFUSED/)
  })
})
