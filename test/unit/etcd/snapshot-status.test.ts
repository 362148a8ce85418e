import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { afterAll, describe, expect, test } from 'vitest'

import { snapshotContents } from '#etcd/snapshot/snapshot-contents.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { toldBy } from '../cli/local-hosts.ts'
import { databaseFile, keyValue, revisionKey, sealed } from './bbolt-file.ts'

const folder = mkdtempSync(join(tmpdir(), 'snapshot-status-'))
afterAll(() => rmSync(folder, { recursive: true }))

const database = databaseFile({
  buckets: [{ name: 'key', as: 'leaf', items: [[revisionKey(7), keyValue('a', 'value')]] }],
})
const whole = sealed(database)
let count = 0

function saved(bytes: Uint8Array): string {
  const file = join(folder, `${++count}.db`)
  writeFileSync(file, bytes)
  return file
}

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes)
  copy.writeUInt8(copy.readUInt8(at) ^ 1, at)
  return copy
}

test('prints the contents of a valid snapshot as text and as JSON', async () => {
  const file = saved(whole)
  const { sha256 } = await snapshotStatus(file)
  const { code, stdout, stderr } = await toldBy(['snapshot', 'status', file])
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout).toMatch(
    /1\.db: valid, revision 7, 1 key \(1 record\), 16\.0 KiB \(16416 bytes\), hash [0-9a-f]+\nSHA-256 [0-9a-f]{64}\n$/,
  )
  const json = JSON.parse((await toldBy(['snapshot', 'status', file, '--json'])).stdout) as unknown
  expect(json).toEqual({
    v: 1,
    type: 'snapshot-status',
    file,
    revision: 7,
    totalKeys: 1,
    records: 1,
    sizeBytes: whole.length,
    totalSizeBytes: database.length,
    sha256,
    isProven: true,
    hash: expect.stringMatching(/^[0-9a-f]+$/),
    clusterVersion: null,
    authEnabled: false,
    alarms: 0,
  })
})

test("accepts a copy of a member's own file with --skip-hash-check, but still verifies the checksum of a snapshot", async () => {
  expect(await snapshotStatus(saved(database), { skipHashCheck: true })).toMatchObject({
    isProven: false,
    revision: 7,
    totalSizeBytes: database.length,
  })
  expect(await snapshotStatus(saved(whole), { skipHashCheck: true })).toMatchObject({ isProven: true, revision: 7 })
  await expect(snapshotStatus(saved(flipped(whole, 9000)), { skipHashCheck: true })).rejects.toThrow(/SHA-256/)
})

test.each<[string, Uint8Array, RegExp, RegExp]>([
  ['an empty file', Buffer.alloc(0), /empty/, /use another snapshot/],
  [
    'a snapshot that ends within a page',
    whole.subarray(0, 10_000),
    /size, 10000 bytes, is not that of a complete/,
    /use another/,
  ],
  [
    'a snapshot that ends after a page',
    whole.subarray(0, 8192),
    /no SHA-256 at its end: it is either incomplete/,
    /use another/,
  ],
  [
    'an incomplete snapshot with a valid size',
    whole.subarray(0, 8192 + 32),
    /does not match the SHA-256/,
    /use another/,
  ],
  ['a snapshot with one changed bit', flipped(whole, 9000), /does not match the SHA-256/, /use another/],
  ['a snapshot with a changed checksum', flipped(whole, whole.length - 1), /does not match the SHA-256/, /use another/],
  ['a copy from a data directory, without checksum', database, /copy of a member’s own file/, /--skip-hash-check/],
  ['a snapshot compressed with gzip', gzipSync(whole), /compressed with gzip/, /gunzip/],
  ['a file of another kind', randomBytes(50_000), /does not begin like a snapshot/, /the right file/],
  ['a tiny file', Buffer.from('no'), /does not begin like a snapshot/, /the right file/],
  ['the database of another program', sealed(databaseFile({ buckets: [] })), /not from etcd/, /the right file/],
  ['a database that is smaller than it says', sealed(database.subarray(0, 12_288)), /file has only 12288/, /./],
])('rejects %s with the reason and the next step', async (_, bytes, why, next) => {
  const file = saved(bytes)
  const { code, stdout, stderr } = await toldBy(['snapshot', 'status', file])
  expect([code, stdout]).toEqual([1, ''])
  expect(stderr).toMatch(why)
  expect(stderr).toMatch(next)
  expect(JSON.parse((await toldBy(['snapshot', 'status', file, '--json'])).stdout)).toMatchObject({
    v: 1,
    type: 'error',
    error: { message: expect.stringMatching(why), exitCode: 1 },
  })
})

test('ends with exit code 2 if the file does not exist or is a directory', async () => {
  const missing = await toldBy(['snapshot', 'status', join(folder, 'missing.db')])
  expect(missing).toMatchObject({ code: 2, stderr: expect.stringContaining('there is no file') })
  mkdirSync(join(folder, 'dir'))
  expect(await toldBy(['snapshot', 'status', join(folder, 'dir')])).toMatchObject({ code: 2 })
})

test('removes terminal escapes from the name of the file', async () => {
  const file = join(folder, 'a\u001b[2J.db')
  writeFileSync(file, whole)
  expect((await toldBy(['snapshot', 'status', file])).stdout).not.toContain('\u001b')
})

test('names the database inside the data directory of a member', async () => {
  const data = join(folder, 'data')
  mkdirSync(join(data, 'member/snap'), { recursive: true })
  writeFileSync(join(data, 'member/snap/db'), database)
  const { code, stderr } = await toldBy(['snapshot', 'status', data])
  expect(code).toBe(2)
  expect(stderr).toContain(`${data}/member/snap/db --skip-hash-check`)
})

test.each([
  [5, 7],
  [9, 9],
])('with the last change at 7 and a compaction at %i, a member serves revision %i', async (compacted, served) => {
  const file = databaseFile({
    buckets: [
      { name: 'key', as: 'leaf', items: [[revisionKey(7), keyValue('a')]] },
      { name: 'meta', as: 'inline', items: [[Buffer.from('scheduledCompactRev'), revisionKey(compacted)]] },
    ],
  })
  expect(servedRevision(await snapshotStatus(saved(sealed(file))))).toBe(served)
})

describe('a snapshot that is large enough for a thread', () => {
  const items = Array.from({ length: 20_000 }, (_, at): [Buffer, Buffer] => [
    revisionKey(at + 2),
    keyValue(`key${at % 15_000}`, 'x'.repeat(250)),
  ])
  const large = databaseFile({ buckets: [{ name: 'key', as: 'leaf', items }] })

  test('has the same contents, and its revisions arrive in order while timers run', async () => {
    const keys: string[] = []
    let ticks = 0
    const timer = setInterval(() => ticks++, 1)
    const status = await snapshotStatus(saved(sealed(large)), { onRevision: ({ key }) => keys.push(key.toString()) })
    clearInterval(timer)
    expect(status).toMatchObject(snapshotContents((at, length) => large.subarray(at, at + length), large.length))
    expect(keys).toEqual(items.map((_, at) => `key${at % 15_000}`))
    expect(ticks).toBeGreaterThan(0)
  })

  test('is rejected for the same reasons', async () => {
    await expect(snapshotStatus(saved(flipped(sealed(large), 8192)))).rejects.toThrow(/does not match the SHA-256/)
    await expect(snapshotStatus(saved(sealed(flipped(large, 8192))))).rejects.toThrow(/valid snapshot: its page 2/)
  })

  test('is not read on after an abort', async () => {
    const stop = new AbortController()
    const options = { signal: stop.signal, onRevision: () => stop.abort(new Error('Ctrl-C')) }
    await expect(snapshotStatus(saved(sealed(large)), options)).rejects.toThrow('Ctrl-C')
  })
})
