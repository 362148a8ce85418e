import { createHash } from 'node:crypto'
import { gzipSync } from 'node:zlib'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import type { KeyEvent } from '#etcd/kv/model.ts'
import { changeRecords } from '#etcd/snapshot/changes.ts'
import { openJournals, restorableSpans, timeOfEnd } from '#features/journal/api.ts'
import { leaseIn, limits, markIn, revisionsIn, startIn } from '#features/journal/read/contents.ts'
import { parseListing } from '#features/journal/read/on-hosts.ts'
import { BrokenSegment, segmentOf } from '#features/journal/read/segment.ts'
import type { RunOptions, Script } from '#host/host.ts'
import { runs } from '../../long-run.ts'
import { backupAt } from '../features/backups/samples.ts'
import { cluster as sampleCluster } from '../observe/samples.ts'
import { connectedTo, sampleSession } from '../session/sample-session.ts'

const sum = '0123456789abcdef'
const name = `a-1-9-100-200-${sum}-node1.journal.gz`
const small = { eventBytes: 2 ** 20, revisionBytes: 2 ** 20, revisionEvents: 1000, notes: 1000 }
const put = '"key":"YQ==","create_revision":2,"mod_revision":2,"version":1'
const line = (...events: string[]): string =>
  `{"Events":[${events.map((each) => `{"kv":{${each}}}`).join(',')}],"Created":false}\n`
const packed = (text: string): Buffer => gzipSync(`#journal 1 a 1\n${text}`, { level: 1 })

async function eventsOf(bytes: Buffer, most = small): Promise<KeyEvent[][]> {
  const batches: KeyEvent[][] = []
  for await (const events of revisionsIn(bytes, () => {}, most)) batches.push(events)
  return batches
}

// The name goes into a script on its host and into errors. The numbers go into JSON, dates and suggested commands.
test.each([
  ['a path', `segment 1 ../../${name}`],
  ['an option', `segment 1 --help-${name}`],
  ['a command', `segment 1 ${name.replace('node1', '$(id)')}`],
  ['a pattern', `segment 1 ${name.replace('node1', '*')}`],
  ['a terminal escape', `segment 1 ${name.replace('node1', '\x1b[2J')}`],
  ['a long name', `segment 1 ${name.replace('node1', 'n'.repeat(100_000))}`],
  ['revisions that run backwards', `segment 1 ${name.replace('1-9', '9-1')}`],
  ['a revision beyond 2^53', `segment 1 ${name.replace('1-9', `1-${'9'.repeat(17)}`)}`],
  ['a time beyond all dates', `segment 1 ${name.replace('200', '9'.repeat(14))}`],
  ['a size that is no number', `segment NaN ${name}`],
  ['a negative size', `segment -1 ${name}`],
  ['an endless revision of a backup', 'backup a 1e999'],
  ['a path for a cluster ID', 'backup ../a 1'],
  ['a time of a copy that is no number', 'copied a soon'],
])('a listing with %s counts as empty', (_, text) => {
  expect(parseListing('node1', text)).toEqual(parseListing('node1', ''))
})

test('the cause of a failed run is one short line without escapes', () => {
  expect(parseListing('node1', `failed \x1b[2Jfull${'!'.repeat(1e6)}`).failed).toMatch(/^full!{1,500}$/)
})

test('any number of segments has an end', () => {
  expect(
    timeOfEnd(
      Array.from({ length: 200_000 }, () => segmentOf(name, 1)!),
      9,
    ),
  ).toBe(200_000)
})

// Events go into the database of the new cluster.
test.each<[string, () => string]>([
  ['a key that is a number', () => line('"key":1000000000,"mod_revision":2')],
  ['a value that is a list', () => line(`${put},"value":[1]`)],
  ['a version that is a text', () => line('"key":"YQ==","mod_revision":2,"version":"x"')],
  ['a fraction', () => line('"key":"YQ==","mod_revision":2,"version":1.5')],
  ['a negative revision', () => line('"key":"YQ==","mod_revision":-2')],
  ['a revision beyond 2^53', () => line('"key":"YQ==","mod_revision":2,"create_revision":1e300')],
  ['a lease beyond 64 bits', () => line(`${put},"lease":${2n ** 63n}`)],
  ['a lease of many digits', () => line(`${put},"lease":${'9'.repeat(500_000)}`)],
  ['deep nesting', () => line(`${put},"more":${'['.repeat(200_000)}${']'.repeat(200_000)}`)],
  ['very many fields', () => line(`${put}${',"more":1'.repeat(50_000)}`)],
  ['an event without an end', () => `{"Events":[{"kv":{"key":"${'A'.repeat(2 ** 21)}`],
  ['a line without an end', () => '\0'.repeat(2 ** 21)],
  ['a revision with too many events', () => line(...Array.from({ length: 20_000 }, () => put))],
  [
    'a revision with too many bytes',
    () => line(...Array.from({ length: 9 }, () => `${put},"value":"${'A'.repeat(2 ** 18)}"`)),
  ],
  ['too many marks', () => '#mark 1 1\n'.repeat(1001)],
])('a segment with %s is broken', async (_, text) => {
  await expect(eventsOf(packed(text()))).rejects.toThrow(BrokenSegment)
})

test('a segment that unpacks to 16 GiB is given up early', async () => {
  const zeros = gzipSync(Buffer.alloc(2 ** 24))
  const bomb = Buffer.concat([packed(''), ...Array.from({ length: 1024 }, () => zeros)])
  await expect(eventsOf(bomb, limits)).rejects.toThrow('too large')
})

test.each([
  '#mark 1e9 1',
  `#mark ${'9'.repeat(15)} 1`,
  '#mark 1 -1',
  `#lease ${sum} -1`,
  `#lease ${sum}0 1`,
  `#journal 1 a ${'9'.repeat(60)}`,
])('the line %s is ignored', (note) =>
  expect([markIn(note), leaseIn(note), startIn(note)]).toEqual([undefined, undefined, undefined]),
)

test('a host cannot avoid the checksum with another name', async () => {
  const bytes = packed(line(put))
  const good = name.replace(sum, createHash('sha256').update(bytes).digest('hex').slice(0, 16))
  const firstEvents = async (sent: string) => {
    const run = (_: readonly Script[], { stdoutTo }: RunOptions) => {
      stdoutTo?.(Buffer.concat([Buffer.from(`${sent}\n`), bytes]))
      return Promise.resolve({ blocks: [{ code: 0, stdout: `segment 1 ${good}\n` }], stderr: '', durationMs: 1 })
    }
    const connections = new Map([connectedTo('node1', run)])
    const cluster = sampleCluster({ backup: { every: '1h', journal: '1m', directory: '/backups' } })
    return (await openJournals(sampleSession({ cluster, connections })))('a').events(2, 2).next()
  }
  expect(await firstEvents(good)).toMatchObject({ value: [{ modRevision: 2 }] })
  for (const sent of ['other', name]) await expect(firstEvents(sent)).rejects.toMatchObject({ code: 'journal-gap' })
})

const seeded = { seed: fc.readConfigureGlobal().seed ?? 1, numRuns: runs(300) }
const odd = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.json(),
  fc.bigInt().map(String),
  fc.constantFrom('', '-', '/', '\n', '}', ']', '"kv":{', '#mark ', '9'.repeat(20)),
)
/** Replaces some parts of a valid text. */
const damaged = (text: string) =>
  fc
    .array(fc.tuple(fc.nat(text.length), fc.nat(8), odd), { maxLength: 3 })
    .map((edits) => edits.reduce((now, [at, length, other]) => now.slice(0, at) + other + now.slice(at + length), text))

test('any listing gives plain names, whole numbers and valid dates', async () => {
  const listing = `clock 1700000000000\nfailed why\nbackup a 5\ncopied a 7\nsegment 10 ${name}\n`
  await fc.assert(
    fc.property(damaged(listing), (text) => {
      const { segments, backups, copiedS, failed = '' } = parseListing('node1', text, 1_800_000_000_000)
      const numbers = segments.flatMap(({ after, last, fromMs, toMs, sizeBytes }) => [
        after,
        last,
        fromMs,
        toMs,
        sizeBytes,
      ])
      for (const number of [...numbers, ...backups.values(), ...copiedS.values()])
        expect(number).toSatisfy(Number.isSafeInteger)
      for (const { file } of segments) expect(file).toMatch(/^\w[\w.-]{1,254}$/)
      expect(failed).not.toMatch(/\p{Cc}/u)
      expect(() =>
        restorableSpans([backupAt('2026-01-01T00:00:00Z', { clusterId: 'a', revision: 5 })], segments),
      ).not.toThrow()
    }),
    seeded,
  )
})

test('any contents are either broken, or events that can be stored', async () => {
  const contents = `#lease ${sum} 60\n${line(`${put},"value":"YQ==","lease":7587890000000000001`, '"key":"Yg==","mod_revision":3')}#mark 1 3\n`
  await fc.assert(
    fc.property(damaged(contents), async (text) => {
      const outcome = await eventsOf(packed(text)).then(
        (batches) => batches.map(changeRecords),
        (error: unknown) => error,
      )
      expect(outcome).toSatisfy((each) => Array.isArray(each) || each instanceof BrokenSegment)
    }),
    seeded,
  )
})

test('a long line gives all its events, and never a part of a revision', async () => {
  const revision = fc.array(fc.nat(60_000), { minLength: 1, maxLength: 4 })
  await fc.assert(
    fc.property(fc.array(revision, { minLength: 1, maxLength: 12 }), async (revisions) => {
      const sent = revisions.flatMap((sizes, index) => sizes.map((size) => [index + 2, 3 * size] as const))
      const printed = sent.map(
        ([number, size]) => `"key":"YQ==","mod_revision":${number},"version":1,"value":"${'A'.repeat((4 * size) / 3)}"`,
      )
      const batches = await eventsOf(packed(line(...printed)))
      expect(batches.flat().map(({ modRevision, value }) => [modRevision, value.length])).toEqual(sent)
      expect(batches.flatMap((events) => [...new Set(events.map(({ modRevision }) => modRevision))])).toHaveLength(
        revisions.length,
      )
    }),
    { ...seeded, numRuns: runs(30) },
  )
})
