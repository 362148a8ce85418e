import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { parseMemberList } from '#etcd/etcdctl-output.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import { prefixRange, type Write } from '#etcd/kv/model.ts'
import { keysDiffOf, diffJson, diffText, type KeysDiffJson } from '#features/keys/diff.ts'
import { readEvents } from '#features/keys/log/read.ts'
import { reportResult } from '#features/keys/restore/apply.ts'
import { newKeyRestorePlan, resumedKeyRestorePlan, type KeyRestorePlan } from '#features/keys/restore/plan.ts'
import { readKeyRestoreRequest, type KeyRestoreOptions } from '#features/keys/restore/request.ts'
import { UndoFile } from '#features/keys/restore/undo-file.ts'
import { findLost } from '#features/keys/restore/verify.ts'
import { writeSteps, type Writing, type WriteResult } from '#features/keys/restore/write.ts'
import { selectionOf } from '#features/keys/selection.ts'
import type { PastKeySearch } from '#features/past/keys/find.ts'
import { readFile } from '#features/past/keys/snapshot.ts'
import { readPresentKeys, withSpools } from '#features/past/keys/spools.ts'
import { readTimeline } from '#features/past/keys/timeline.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { readContents, deleteKeys, fillKeys } from '../../../integration/keys/client.ts'
import { toldBy } from '../../../unit/cli/local-hosts.ts'
import { cluster as sampleCluster } from '../../../unit/observe/samples.ts'
import { cluster, etcd as observedEtcd, host, reading } from '../../../unit/observe/samples.ts'
import { sampleSession } from '../../../unit/session/sample-session.ts'
import { someReleases, startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
const { signal } = new AbortController()

test.skipIf(someReleases.length === 0)('a release of etcd is at hand', () => {
  expect(someReleases[0]?.tarball).toBeDefined()
})

describe.each(someReleases)('etcd $version', ({ tarball }) => {
  let etcd: LocalEtcd
  let kv: KvClient
  beforeAll(async () => {
    etcd = await startEtcd(tarball, ['--max-request-bytes=200000'])
    kv = etcd.client()
  })
  afterAll(async () => {
    kv.close()
    await etcd.stop()
  })

  const put = async (key: string, value: string | Buffer, lease = 0n): Promise<number> =>
    (await kv.txn({ writes: [{ type: 'put', key: bytes(key), value: Buffer.from(value), lease }] })).revision

  async function plan(
    prefix: string,
    options: KeyRestoreOptions,
    emit: Session['emit'] = () => {},
    observed: ObservedState = reading().observed,
    sleep: (ms: number) => Promise<void> = async () => {},
  ): Promise<KeyRestorePlan> {
    const state = { snapshotFolder: () => etcd.folder }
    const session = sampleSession({ cluster: sampleCluster({ cluster: 'test' }), state, signal, emit })
    const request = await readKeyRestoreRequest(prefix, options)
    const head = await kv.head()
    const member: PastKeySearch['member'] = { kv, observed, ...head, timeline: () => readTimeline(session, head) }
    const made = await withSpools(etcd.folder, (newSpool) =>
      newKeyRestorePlan({ ...request, session, member, newSpool }, request, options, sleep),
    )
    await made.file.begin()
    return made
  }

  const write = ({ file }: KeyRestorePlan, more: Partial<Writing> = {}): Promise<WriteResult> =>
    writeSteps(file, { kv, limits: { operations: 128, requestBytes: 200_000 }, signal, onProgress() {}, ...more })
  const undo = async ({ file }: KeyRestorePlan): Promise<WriteResult> => write(await plan('', { undo: file.path }))

  /** Loses the answer to the transaction with this number, after etcd has applied it. */
  function losing(number: number, reason: 'unavailable' | 'disconnected'): Writing['kv'] {
    let calls = 0
    return {
      put: kv.put.bind(kv),
      range: kv.range.bind(kv),
      async txn(transaction) {
        const [own, answer] = [++calls, await kv.txn(transaction)]
        if (own === number) throw new KvError({ host: 'local', tried: 'write', reason, answered: 'lost' })
        return answer
      },
    }
  }

  test('any earlier revision comes back exactly, and the undo returns to the present', async () => {
    const key = fc.constantFrom('', 'a', 'b', '\0', '\xff', '\xff\xff', 'a\n').map((name) => bytes(`any/${name}`))
    const change = fc.oneof(
      {
        weight: 3,
        arbitrary: fc.record({
          type: fc.constant('put'),
          key,
          value: fc.uint8Array({ maxLength: 2 }).map((each) => Buffer.from(each)),
        }),
      },
      { weight: 1, arbitrary: key.map((prefix): Write => ({ type: 'delete', ...prefixRange(prefix) })) },
    )
    await fc.assert(
      fc.property(fc.array(change), fc.array(change), async (early, late) => {
        for (const each of early) await kv.txn({ writes: [each] })
        const [{ revision }, past] = [await kv.head(), await readContents(kv, 'any/')]
        for (const each of late) await kv.txn({ writes: [each] })
        const present = await readContents(kv, 'any/')
        fc.pre(Object.keys({ ...past, ...present }).length > 0)
        const restore = await plan('any/', { revision: `${revision}`, overwrite: true, prune: true })
        await write(restore)
        expect(await readContents(kv, 'any/')).toEqual(past)
        await undo(restore)
        expect(await readContents(kv, 'any/')).toEqual(present)
      }),
      { numRuns: 15 },
    )
  })

  test('by default only deleted keys come back, and never those with a lease', async () => {
    await kv.grantLease(7n, 600)
    for (const name of ['deleted', 'changed', 'now-leased', 'same']) await put(`d/${name}`, 'old')
    const revision = `${await put('d/deleted-leased', 'old', 7n)}`
    await deleteKeys(kv, 'd/deleted')
    await Promise.all([
      put('d/changed', 'new'),
      put('d/created', 'new'),
      put('d/now-leased', 'new', 7n),
      put('d/same', 'old'),
    ])
    const restore = await plan('d/', { revision })
    expect(restore.remarks.leftOutKeys.changed).toEqual(['d/changed'])
    expect(restore.remarks.leftOut).toMatchObject({ changed: 1, created: 1, leased: 2 })
    expect(
      (await resumedKeyRestorePlan(await UndoFile.read(restore.file.path), selectionOf('d/', {}))).remarks,
    ).toEqual(restore.remarks)
    expect(restore.preview.lines()).toEqual(['  bring back 1 key:', '    d/deleted'])
    const everything = await plan('d/', { revision, overwrite: true, prune: true })
    expect([everything.preview.count, everything.remarks.leftOut.leased]).toEqual([3, 2])
  })

  test('a prefix that had no key at the moment gets a warning, also in a rerun of --prune', async () => {
    const [revision, deletion] = [await put('w/a', 'old'), await deleteKeys(kv, 'w/')]
    const codes: unknown[] = []
    const emit: Session['emit'] = (event) => void (event.type === 'warning' && codes.push(event.code))
    const plans = [
      await plan('w/*', { revision: `${revision}` }, emit),
      await plan('w/', { revision: `${deletion}`, prune: true }, emit),
    ]
    expect(plans.map(({ preview }) => preview.count)).toEqual([0, 0])
    expect(codes).toEqual(['key-not-found', 'key-not-found'])
  })

  test('keys that a client deletes again are found, also if it is slow or creates them again', async () => {
    const revision = `${await fillKeys(kv, 'g/', 4)}`
    await deleteKeys(kv, 'g/')
    const restore = await plan('g/', { revision })
    await write(restore)
    await put('g/000003', 'only changed')
    const rounds = [
      () => deleteKeys(kv, 'g/000000').then(() => put('g/000000', 'new')),
      () => deleteKeys(kv, 'g/000001'),
    ]
    const lost = await findLost(kv, selectionOf('g/', {}), restore, async () => void (await rounds.shift()?.()))
    expect(lost.again.map(String)).toEqual(['g/000000', 'g/000001'])
  })

  /** Deletes two keys, and lets a client delete one more at each interval of the restore's wait. */
  async function whileDeleting(prefix: string, count: number, everyMs: number) {
    const revision = `${await fillKeys(kv, prefix, count)}`
    const keys = Object.keys(await readContents(kv, prefix))
    for (const key of keys.splice(0, 2)) await deleteKeys(kv, key)
    const events: RunEvent[] = []
    let waitedMs = 0
    const restore = await plan(
      prefix,
      { revision },
      (event) => void events.push(event),
      undefined,
      async (ms) => {
        if ((waitedMs += ms) % everyMs === 0) await deleteKeys(kv, keys.shift() ?? '')
      },
    )
    return { restore, events, keys }
  }

  test('a restore waits for a client that deletes slowly', async () => {
    const { restore, events } = await whileDeleting('slow/', 6, 5000)
    expect(restore.preview.count).toBe(6)
    expect(events).toContainEqual(expect.objectContaining({ state: expect.stringContaining('4 keys deleted') }))
  })

  test('the wait has a limit, and the keys that are deleted after it are found', async () => {
    const { restore, events, keys } = await whileDeleting('endless/', 70, 5000)
    expect(events).toContainEqual(expect.objectContaining({ code: 'deletion-continues' }))
    const result = { written: 0, conflicts: [], deletedAgain: [], deletedLater: [], undoFile: null }
    expect(reportResult(sampleSession({}), restore, {}, result)).toBe(4)
    await write(restore)
    await deleteKeys(kv, keys[0] ?? '')
    const selection = selectionOf('endless/', {})
    for (const each of [restore, await resumedKeyRestorePlan(await UndoFile.read(restore.file.path), selection)]) {
      const { again, later } = await findLost(kv, selection, each, async () => {})
      expect([again, later.map(String)]).toEqual([[], keys.slice(0, 1)])
    }
  })

  test('--until leaves out what was deleted later, also in a snapshot', async () => {
    const revision = `${await fillKeys(kv, 'u/', 3)}`
    const until = `${await deleteKeys(kv, 'u/000000')}`
    await deleteKeys(kv, 'u/000001')
    await put('u/000002', 'changed')
    await put('u/new', 'created')
    const from = join(etcd.folder, 'until.db')
    await etcd.etcdctl('snapshot', 'save', from)
    for (const options of [{}, { from }]) {
      const { preview, remarks, file } = await plan('u/', { revision, until, overwrite: true, ...options })
      expect([preview.lines(), remarks.leftOutKeys]).toEqual([['  bring back 1 key:', '    u/000000'], {}])
      expect(file.header.command).toContain(`--until ${until}`)
    }
    await expect(plan('u/', { revision: until, until })).rejects.toMatchObject({ exitCode: 2 })
  })

  test('the largest value that put accepts comes back, and a write of another client still stays', async () => {
    let [sizeBytes, revision] = [200_000, 0]
    while (revision === 0) revision = await kv.put(bytes('max'), Buffer.alloc(--sizeBytes)).catch(() => 0)
    await deleteKeys(kv, 'max')
    expect(await write(await plan('max', { revision: `${revision}` }))).toMatchObject({ written: 1 })
    expect((await readContents(kv, 'max'))['max']).toHaveLength(sizeBytes)
    await deleteKeys(kv, 'max')
    const racing: Writing['kv'] = {
      ...losing(0, 'unavailable'),
      put: (key, value) => put('max', 'theirs').then(() => kv.put(key, value)),
    }
    expect(await write(await plan('max', { revision: `${revision}` }), { kv: racing })).toMatchObject({
      written: 0,
      conflicts: [bytes('max')],
    })
    expect(await readContents(kv, 'max')).toEqual({ max: 'theirs' })
  })

  test('a snapshot of another cluster gets a warning', async () => {
    await put('o/a', 'old')
    const from = join(etcd.folder, 'origin.db')
    await etcd.etcdctl('snapshot', 'save', from)
    const warnings = async (observed: ObservedState): Promise<string[]> => {
      const messages: string[] = []
      await plan('o/', { from }, (event) => void (event.type === 'warning' && messages.push(event.message)), observed)
      return messages
    }
    const [of, { members = [] } = {}] = [cluster(), parseMemberList(await etcd.etcdctl('member', 'list', '-w', 'json'))]
    expect(members).toHaveLength(1)
    const hosts = of.nodes.map(
      ({ name }) => [name, host(of, name, { etcd: observedEtcd(of, name, { members }) })] as const,
    )
    expect(await warnings(reading(Object.fromEntries(hosts)).observed)).toEqual([])
    expect(await warnings(reading().observed)).toEqual([expect.stringContaining('from another cluster')])
  })

  test('writes after the comparison stay, and the undo leaves them alone', async () => {
    const revision = `${await fillKeys(kv, 'c/', 5)}`
    const past = await readContents(kv, 'c/')
    await deleteKeys(kv, 'c/00000')
    await Promise.all([put('c/000001', 'changed'), put('c/new', 'new'), put('c/gone', 'new')])
    const restore = await plan('c/', { revision, overwrite: true, prune: true })
    const others = { 'c/000000': 'theirs', 'c/000001': 'theirs', 'c/000002': past['c/000002'] ?? '', 'c/new': 'theirs' }
    for (const [key, value] of Object.entries(others)) await put(key, bytes(value))
    await deleteKeys(kv, 'c/gone')
    const { written, conflicts } = await write(restore)
    expect([written, conflicts.map(String)]).toEqual([2, ['c/000000', 'c/000001', 'c/new']])
    expect(await write(restore), 'a resumed run').toEqual({ written, conflicts, tooLarge: [] })
    expect(await readContents(kv, 'c/')).toEqual({ ...past, ...others })
    await undo(restore)
    expect(await readContents(kv, 'c/')).toEqual(others)
  })

  test.each(['unavailable', 'disconnected'] as const)(
    'a write whose answer is lost (%s) counts once',
    async (reason) => {
      const revision = `${await fillKeys(kv, `${reason}/`, 1500)}`
      await deleteKeys(kv, `${reason}/`)
      const restore = await plan(`${reason}/`, { revision })
      const first = await write(restore, { kv: losing(2, reason) }).catch(() => undefined)
      expect(first === undefined).toBe(reason === 'disconnected')
      appendFileSync(restore.file.path, '{"revision":1,"ind')
      expect(first ?? (await write(restore))).toEqual({ written: 1500, conflicts: [], tooLarge: [] })
      expect(await undo(restore)).toMatchObject({ written: 1500 })
    },
  )

  test('an interrupted restore is undone, also the write whose answer is lost', async () => {
    const revision = `${await fillKeys(kv, 'i/', 1500)}`
    await deleteKeys(kv, 'i/')
    const restore = await plan('i/', { revision })
    await expect(write(restore, { kv: losing(1, 'disconnected') })).rejects.toThrow(KvError)
    expect((await UndoFile.unfinished(etcd.folder, 'test')).at(-1)?.path).toBe(restore.file.path)
    await undo(restore)
    expect(await readContents(kv, 'i/')).toEqual({})
  })

  test('transactions shrink to the limits of etcd, and a key that never fits is named', async () => {
    await put(`l/${'k'.repeat(1000)}`, Buffer.alloc(198_000))
    const revision = `${await fillKeys(kv, 'l/', 300, 1000)}`
    await deleteKeys(kv, 'l/')
    const limits = { operations: 1000, requestBytes: 1e7 }
    // As if the limit had been lowered since then.
    const lower: Writing['kv'] = { ...losing(0, 'unavailable'), put: (key) => kv.put(key, Buffer.alloc(200_000)) }
    expect(await write(await plan('l/', { revision }), { limits, kv: lower })).toMatchObject({
      written: 300,
      tooLarge: [{}],
    })
  })

  test('an undo file is refused if it is cut off, or from another cluster', async () => {
    const revision = `${await fillKeys(kv, 'f/', 3)}`
    await deleteKeys(kv, 'f/')
    const restore = await plan('f/', { revision })
    await write(restore)
    const [text, copy] = [readFileSync(restore.file.path, 'utf8'), join(etcd.folder, 'copy')]
    const undoing = (content: string | Buffer): Promise<KeyRestorePlan> => (
      writeFileSync(copy, content),
      plan('', { undo: copy })
    )
    await expect(undoing(text.split('\n').slice(0, 3).join('\n'))).rejects.toThrow('damaged or incomplete')
    await expect(undoing(text.replace('"clusterId":"', '$&0'))).rejects.toThrow('belongs to another cluster')
    await expect(undoing(Buffer.from(`\ufeff${text}`, 'utf16le'))).rejects.toThrow('UTF-16')
    expect((await undoing(`\ufeff${text.replaceAll('\n', '\r\n')}`)).preview.count).toBe(3)
  })

  test('a snapshot has the keys of its own revision and of its history, and the log reports the compaction', async () => {
    const compacted = await put('s/a', 'first')
    await etcd.etcdctl('compact', `${compacted}`)
    await fillKeys(kv, 'large/', 45, 4000)
    await put('s/b', '\x1b[2J')
    await deleteKeys(kv, 's/a')
    const file = join(etcd.folder, 'saved.db')
    await etcd.etcdctl('snapshot', 'save', file)
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
    const get = (...args: string[]) => toldBy(['keys', 'get', ...args, '--from', `${file}.gz`])
    expect(await get('s/b')).toMatchObject({ code: 0, stdout: '\x1b[2J' })
    expect(await get('s/a')).toMatchObject({ code: 1, stderr: expect.stringContaining('key-not-found') })
    expect(await get('s/a', '--revision', `${compacted}`)).toMatchObject({ code: 0, stdout: 'first' })
    expect(await get('s/a', '--revision', `${compacted - 1}`)).toMatchObject({ code: 3 })

    const revision = await put('s/b', 'new\nlines')
    const range = prefixRange(bytes('s/'))
    const diff = await withSpools(etcd.folder, async (newSpool) => {
      const wanted = { kind: 'from', from: file, revision: undefined, skipHashCheck: false } as const
      const past = await readFile(wanted, { range, newSpool }, { onProgress() {} })
      const found = await keysDiffOf(past, await readPresentKeys(kv, { range, newSpool }), { limit: 9, values: true })
      return JSON.parse((await Array.fromAsync(diffJson(found))).join('')) as KeysDiffJson
    })
    expect(diffText(diff)).toContain('changed  s/b\n  - \\x1b[2J\n  + new\n  + lines\n')

    const journal = { spans: [{ from: revision - 1, to: revision - 1 }], events: kv.events.bind(kv) }
    const types: string[] = []
    const sources = { kv, newest: revision, journal, confirmStall: async () => {} }
    const missing = await readEvents(sources, { from: 2, to: revision }, (events) => {
      for (const { type, key } of events) if (key.includes('s/')) types.push(type)
    })
    expect([types, missing]).toEqual([['put', 'delete', 'put'], [{ from: 2, to: compacted }]])
  })
})
