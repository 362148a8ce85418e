import { expect, test } from 'vitest'

import { KvError } from '#etcd/kv/errors.ts'
import type { KeyEvent } from '#etcd/kv/model.ts'
import { changesIn, mostTelling, withBursts } from '#features/keys/log/changes.ts'
import { changeJson } from '#features/keys/log/command.ts'
import { readEvents } from '#features/keys/log/read.ts'
import { logText } from '#features/keys/log/text.ts'
import { loadColorsFor } from '#ui/colors.ts'

function event(modRevision: number, type: KeyEvent['type'], key: string, version = 2): KeyEvent {
  return { type, key: Buffer.from(key), value: Buffer.of(), modRevision, createRevision: 1, version, lease: 0n }
}
const many = (count: number, make: (index: number) => KeyEvent | KeyEvent[]): KeyEvent[] =>
  Array.from({ length: count }, (_, index) => make(index)).flat()
const rows = (events: KeyEvent[], limit = 2): string[] =>
  mostTelling(withBursts(changesIn(events), 0), limit).map(
    ({ kind, from, to, count, common }) => `${from}-${to} ${kind} ${count} ${common}`,
  )

test('deletions between the writes of other clients are one change, without an earlier single one', () => {
  const burst = many(50, (index) => [
    event(100 + 2 * index, 'delete', `/registry/pods/shop/${index}`),
    event(101 + 2 * index, 'put', '/registry/leases/a'),
  ])
  expect(rows([event(40, 'delete', '/registry/pods/old/1'), ...burst])).toEqual([
    '40-40 deleted 1 /registry/pods/old/1',
    '100-198 deleted 50 /registry/pods/shop/',
    '199-199 changed 1 /registry/leases/a',
  ])
})

test('the deletion of a range stays apart from other deletions', () => {
  const range = (revision: number): KeyEvent[] => many(30, (index) => event(revision, 'delete', `/app/x/${index}`))
  expect(rows([event(4, 'delete', '/app/x/a'), ...range(5), ...range(20)], 5)).toEqual([
    '4-4 deleted 1 /app/x/a',
    '5-5 deleted 30 /app/x/',
    '20-20 deleted 30 /app/x/',
  ])
})

test('a large deletion divides the writes before and after it', () => {
  const writes = (first: number): KeyEvent[] => many(20, (index) => event(first + index, 'put', `/a/${index}`, 1))
  expect(rows([...writes(2), ...many(20, (index) => event(22, 'delete', `/a/${index}`)), ...writes(23)], 5)).toEqual([
    '2-21 created 20 /a/',
    '22-22 deleted 20 /a/',
    '23-42 created 20 /a/',
  ])
})

test('a large deletion is listed before larger changes of other kinds', () => {
  const events = [
    ...many(10, (index) => event(2, 'delete', `a${index}`)),
    ...many(99, (index) => event(3, 'put', `b${index}`, 1)),
  ]
  expect(rows(events, 1)).toEqual(['2-2 deleted 10 a'])
})

test('the text has the times of the marks around a change, and the command for the last one', async () => {
  const events = [...many(1204, (index) => event(7, 'delete', `/apisix/\x1b${index}`)), event(9, 'put', '/apisix/a')]
  const marks = [5, 6, 8].map((revision) => ({ revision, timeMs: new Date(2026, 2, 1, 14, revision).getTime() }))
  const changes = changesIn(events).map((change) => ({ ...changeJson(change, marks), isInAction: false }))
  const log = { v: 1, type: 'keys-log', from: 2, to: 9, missing: [{ from: 2, to: 3 }], changes, notListed: 0 } as const
  const text = logText(
    { ...log, missing: [...log.missing], restores: [], actions: [], actionsNotListed: 0 },
    ['/apisix/'],
    await loadColorsFor('stdout'),
  )
  expect(text).toMatch(/7 +2026-03-01 14:06:00–14:08:00 \S+ +.*deleted 1,204 keys !.* +6 +\/apisix\/\\x1b…/)
  expect(text).toMatch(/9 +after 2026-03-01 14:08:00/)
  expect(text).toContain('compacted the revisions 2 to 3')
  expect(text).toMatch(/etcd-deploy keys diff \/apisix\/ --revision 8$/)
})

// prettier-ignore
test.each<[string, { from: number; compacted: number; spans: { from: number; to: number }[] }, number[]]>([
  ['a short history', { from: 400_001, compacted: 0, spans: [] }, []],
  ['a long history', { from: 400_000, compacted: 0, spans: [] }, [400_000]],
  ['a long one that is compacted', { from: 2, compacted: 450_000, spans: [] }, []],
  ['a long rest after a compaction', { from: 2, compacted: 1000, spans: [] }, [1001]],
  ['one that the journal has', { from: 2, compacted: 0, spans: [{ from: 2, to: 499_000 }] }, []],
  ['a small gap far back', { from: 2, compacted: 0, spans: [{ from: 2, to: 9 }, { from: 20, to: 499_000 }] }, [10]],
])('asks only before a watch that stalls the member: %s', async (_, { from, compacted, spans }, expected) => {
  const refuseOld = (revision = 0): void => {
    if (revision < compacted) throw new KvError({ host: 'node1', tried: '', answered: '', reason: 'compacted', compacted })
  }
  async function* events(first: number, last: number): AsyncGenerator<KeyEvent[]> {
    refuseOld(first)
    yield [event(last, 'put', 'a')]
  }
  const range = async (_range: unknown, options?: { revision?: number | undefined }) => {
    refuseOld(options?.revision)
    return { revision: 500_000, clusterId: 'a', kvs: [], more: false, count: 0 }
  }
  const asked: number[] = []
  const confirmStall = async (first: number): Promise<void> => void asked.push(first)
  await readEvents({ kv: { events, range }, newest: 500_000, journal: { spans, events }, confirmStall }, { from, to: 500_000 }, () => {})
  expect(asked).toEqual(expected)
})
