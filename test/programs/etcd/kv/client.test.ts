import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { isInRange, prefixRange, type Write } from '#etcd/kv/model.ts'
import { BrokenMessage, encodeProtobuf, ProtobufMessage } from '#etcd/kv/protobuf.ts'
import { readingShell } from '#host/shell/command.ts'
import { dialThrough } from '#host/shell/dial.ts'
import type { Ending } from '#host/shell/process.ts'
import { someReleases, startEtcd, type LocalEtcd } from './local-etcd.ts'

const all = <T>(items: AsyncIterable<T>): Promise<T[]> => Readable.from(items).toArray()
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
const put = (key: string, value: string | Buffer = ''): Write => ({
  type: 'put',
  key: bytes(key),
  value: Buffer.from(value),
})

test.each([0n, 127n, 128n, 2n ** 49n - 1n, 2n ** 49n, 2n ** 63n - 1n, -1n])('the number %s survives', (value) => {
  expect(new ProtobufMessage(encodeProtobuf([[20, value]])).bigint(20)).toBe(value)
})

test('a nested message keeps its zeros, and has a length of several bytes', () => {
  const value = Buffer.alloc(200, 1)
  // oxfmt-ignore
  const encoded = encodeProtobuf([[1, [[1, 0], [2, undefined], [3, true], [4, value]]], [2, []]])
  expect(encoded.toString('hex')).toBe(`0acf010800180122c801${value.toString('hex')}1200`)
})

test('an incomplete message is an error', () => {
  expect(() => new ProtobufMessage(encodeProtobuf([[1, bytes('abc')]]).subarray(0, -1))).toThrow(BrokenMessage)
})

test.each([
  ['/a/', '/a/x', true],
  ['/a/', '/a0', false],
  ['a\xff', 'a\xff\xff', true],
  ['a\xff', 'b', false],
  ['\xff', '\xff\xff', true],
  ['', 'any', true],
])('the prefix %j and the key %j', (prefix, key, isInside) => {
  expect(isInRange(prefixRange(bytes(prefix)), bytes(key))).toBe(isInside)
})

/** Connects as on a host whose sshd forwards nothing, and whose login shell prints a greeting. */
function dialByShell(port: number) {
  const child = spawn('sh', ['-c', `echo welcome; exec ${readingShell(undefined)}`])
  child.stdin.on('error', () => {})
  const ended = once(child, 'close').then(([code]): Ending => ({ kind: 'exit', code }))
  const close = (): void => void child.stdin.destroy()
  const { stdin, stdout, stderr } = child
  const process = { stdin, stdout, stderr, ended, uplink: async () => {}, close, kill: close }
  return {
    ended,
    socket: dialThrough(process, { host: 'local', address: '127.0.0.1', port }, AbortSignal.timeout(9000)),
  }
}

describe.each(someReleases)('etcd $version', ({ tarball }) => {
  let etcd: LocalEtcd
  let kv: KvClient
  beforeAll(async () => {
    etcd = await startEtcd(tarball)
    kv = etcd.client()
  })
  afterAll(async () => {
    kv.close()
    await etcd.stop()
  })

  test('pages have all keys of one revision, also if the values suddenly grow', async () => {
    const names = Array.from({ length: 100 }, (_, index) => `p/\x00\xff${1000 + index}`)
    await kv.txn({ writes: names.map((name) => put(name)) })
    const large = Array.from({ length: 30 }, (_, index) => `p/z${10 + index}`)
    for (const name of large) await kv.txn({ writes: [put(name, Buffer.alloc(1_200_000))] })
    const found: string[] = []
    for await (const page of kv.pages(prefixRange(bytes('p/')))) {
      found.push(...page.map(({ key }) => key.toString('latin1')))
      await kv.txn({ writes: [{ type: 'delete', ...prefixRange(bytes('p/')) }] })
    }
    expect(found).toEqual([...names, ...large])
  })

  test('a failed guard writes nothing, and returns the present keys', async () => {
    const { revision } = await kv.txn({ writes: [put('g', 'one')] })
    const [key, otherwise] = [bytes('g'), [bytes('g'), bytes('none')]]
    expect(await kv.txn({ guards: [{ key, modRevision: 0 }], writes: [put('g', 'two')], otherwise })).toMatchObject({
      succeeded: false,
      found: [{ key, value: bytes('one'), modRevision: revision }],
    })
    const guards = [{ key, modRevision: revision }]
    expect(await kv.txn({ guards, writes: [put('g', 'two')] })).toMatchObject({ succeeded: true })
  })

  test('a lease keeps its large ID', async () => {
    const lease = 2n ** 62n + 1n
    await kv.grantLease(lease, 600)
    await kv.txn({ writes: [{ type: 'put', key: bytes('l'), value: bytes(''), lease }] })
    expect((await kv.range({ key: bytes('l') })).kvs).toMatchObject([{ lease }])
    expect([await kv.leases(), await kv.leaseTtl(lease)]).toEqual([[lease], 600])
    await kv.revokeLease(lease)
    expect(await kv.leaseTtl(lease)).toBeUndefined()
  })

  test('the history ends at the given revision, and names the compaction', async () => {
    const { revision } = await kv.txn({ writes: [put('e1'), put('e2')] })
    await kv.txn({ writes: [{ type: 'delete', ...prefixRange(bytes('e')) }] })
    await kv.txn({ writes: [put('e3')] })
    const events = (await all(kv.events(revision, revision + 1))).flat()
    expect(events.map(({ type, key }) => `${type} ${key.toString()}`)).toEqual([
      'put e1',
      'put e2',
      'delete e1',
      'delete e2',
    ])
    await etcd.etcdctl('compact', String(revision))
    await expect(all(kv.events(2, revision))).rejects.toMatchObject({ compacted: revision })
    await expect(kv.range({ key: bytes('e') }, { revision: 2 })).rejects.toMatchObject({ reason: 'compacted' })
    await expect(kv.range({ key: bytes('e') }, { revision: 1e9 })).rejects.toMatchObject({ reason: 'future' })
  })

  test('the limits of etcd have one reason', async () => {
    const many = Array.from({ length: 129 }, (_, index) => put(`m${index}`))
    for (const writes of [many, [put('m', Buffer.alloc(1_600_000))], [put('m', Buffer.alloc(3_000_000))]])
      await expect(kv.txn({ writes })).rejects.toMatchObject({ reason: 'too-large' })
  })

  test('a closed connection is an error, and an abort its reason', async () => {
    const closed = etcd.client()
    closed.close()
    await expect(closed.head()).rejects.toMatchObject({ reason: 'disconnected' })
    const stop = new AbortController()
    const waiting = all(etcd.client(stop.signal).events(1e9, 1e9))
    setTimeout(() => stop.abort(new Error('stop')), 100)
    await expect(waiting).rejects.toThrow('stop')
  })

  test('through a shell, it logs in with the right password, and leaves no process', async () => {
    await etcd.etcdctl('user', 'add', 'root:right')
    await etcd.etcdctl('auth', 'enable')
    await expect(kv.head()).rejects.toMatchObject({ reason: 'login-needed' })
    const { socket, ended } = dialByShell(etcd.port)
    const passwords = ['wrong', 'right'].map((text) => new Secret(bytes(text)))
    const root = new KvClient(new Grpc('local', await socket, new AbortController().signal), passwords)
    const value = Buffer.alloc(1_000_000, 0xff)
    const { revision } = await root.txn({ writes: [put('big', value)] })
    const [[event] = []] = await all(root.events(revision, revision))
    expect(event?.value.equals(value)).toBe(true)
    root.close()
    await ended
  })
})
