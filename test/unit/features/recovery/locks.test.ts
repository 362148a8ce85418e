import { expect, test } from 'vitest'

import type { Lock } from '#etcd/snapshot/locks.ts'
import { parseDeletions } from '#features/backups/stored/leased-keys.ts'
import { guessesWarning } from '#features/past/replay/replayed.ts'
import { currentLocks, recordedLocks, removalOf, toBits } from '#features/recovery/locks/current.ts'
import { patroniAtRisk, patroniScopes } from '#features/recovery/locks/patroni.ts'
import { isPresentData, surelyNewest, type RecoverySource } from '#features/recovery/recover/choose.ts'
import { namesText } from '#ui/key-names.ts'

const lock = (key: string, value = 'a', lease = 1n, createRevision = 2): Lock => ({
  key,
  value,
  lease,
  createRevision,
  version: 1,
})
const byKey = (...locks: Lock[]): Map<string, Lock> => new Map(locks.map((each) => [each.key, each]))
const leader = lock('/service/db/leader', 'db1')
const stored = { locks: [leader], ttls: new Map([[1n, 30]]) }

test.each([
  ['the present has it', [leader], 9e9, true],
  ['the present has another holder', [{ ...leader, value: 'db2' }], 0, false],
  ['its holder has a new lease since the last restore', [{ ...leader, lease: 2n }], 0, true],
  [
    'its holder has given it up, and holds it again',
    [{ ...leader, createRevision: 9 }, lock('/service/db/other', 'a', 2n, 5)],
    0,
    true,
  ],
  ['the present lacks it', [], 0, false],
  ['the present is unknown, and the data is young', undefined, 29_000, true],
  ['the present is unknown, and the data is old', undefined, 30_000, false],
  ['the present and the age are unknown', undefined, undefined, false],
  ['the data is from the future', undefined, -60_000, false],
])('if %s, does the lock come back?', (_, present, ageMs, comesBack) => {
  expect(currentLocks(stored, { present, ageMs })).toEqual(comesBack ? [leader] : [])
})

const candidate = (name: string, createRevision: number, value = name): Lock =>
  lock(`/election/${name}`, value, BigInt(`0x${name}`), createRevision)

test.each([
  ['nothing has changed', [candidate('a', 2), candidate('b', 3)], 'ab'],
  ['the leader has queued again', [candidate('a', 9), candidate('b', 3)], 'b'],
  ['the leader has queued again behind a newer candidate', [candidate('a', 9), candidate('c', 8)], ''],
  ['both have queued again, in the other order', [candidate('a', 9), candidate('b', 8)], 'b'],
  ['the leader leads again', [candidate('a', 8), candidate('b', 9)], 'a'],
  ['the leader has proclaimed another value', [candidate('a', 2, 'new'), candidate('b', 3)], 'ab'],
])('no candidate overtakes the leader of an election if %s', (_, present, staying) => {
  const election = { ...stored, locks: [candidate('a', 2), candidate('b', 3)] }
  expect(
    currentLocks(election, { present, ageMs: 0 })
      .map(({ value }) => value)
      .join(''),
  ).toBe(staying)
})

const service = {
  locks: [lock('address'), lock('port'), lock('changed'), lock('released', 'a', 2n)],
  ttls: new Map([1n, 2n, 3n].map((id) => [id, 30])),
}

test('every short lease ends, and the current keys of one lease share a new one, which differs in each restore', () => {
  const { keys, leases, moves } = removalOf(service, { current: 'c' }, 5)
  expect([keys, leases]).toEqual([['changed', 'released'], new Set([1n, 2n, 3n])])
  expect(moves).toEqual(service.locks.slice(0, 2).map((each) => ({ lock: each, to: moves[0]?.to })))
  expect(removalOf(service, { current: 'c' }, 5).moves).toEqual(moves)
  expect(removalOf(service, { current: 'c' }, 6).moves).not.toEqual(moves)
})

test('the remaining members of a restore by 1.2.0 get the same leases as the first', () => {
  expect(removalOf(service, { kept: 'c' }, 5)).toEqual({
    keys: ['changed', 'released'],
    leases: new Set([2n, 3n]),
    moves: [],
  })
})

test.each([[[]], [[0]], [[69]], [[1, 2, 64]]])('the record keeps the decision: %j', (indexes: number[]) => {
  const all = { ...stored, locks: Array.from({ length: 70 }, (_, index) => lock(`key${index}`)) }
  const kept = all.locks.filter((_, index) => indexes.includes(index))
  expect(recordedLocks(all, { current: toBits(all, kept) })).toEqual(kept)
})

test('a long list of heartbeats does not hide the leader key, and keys stay text', () => {
  const keys = [...Array.from({ length: 20 }, (_, index) => `/nodes/${index}`), '/service/\u001B[2Jdb/leader']
  expect(namesText(keys)).toMatch(/^\/service\/\P{C}*db\/leader, 20 keys in \/nodes\/$/u)
  expect(namesText([...keys, 'flat', 'apps/a'])).toMatch(/, 20 keys in \/nodes\/, 1 key in apps\/, 1 other key$/)
})

const member = (scope: string, name: string): Lock => lock(`${scope}members/${name}`, '{"conn_url":"postgres://a"}')
const members = [member('/service/db/', 'db1'), member('/service/db/', 'db2')]

test('Patroni is recognized below any prefix, and other leader keys are not', () => {
  const keys = [
    leader,
    member('/pg/a/0/', 'x'),
    lock('/app/leader'),
    lock('/app/members/a'),
    lock('/service/x/leader', 'a', 0n),
  ]
  expect(patroniScopes(keys)).toEqual(['/pg/a/0/', '/service/db/'])
  expect(patroniScopes([lock('/service/stopped/config', '{"loop_wait":10}', 0n), lock('/service/app/config')])).toEqual(
    ['/service/stopped/'],
  )
})

const config = (value: string): Lock => lock('/service/db/config', value, 0n)

test.each<[string, Lock[], Lock[], object[]]>([
  ['its leader loses the lock', [leader, ...members], [], [{}]],
  ['its leader keeps the lock', [leader, ...members], [leader], []],
  ['it has no replica', [leader, ...members.slice(0, 1)], [], []],
  ['it is stopped', [config('{}')], [], []],
  ['it is paused', [...members, config('{"pause":true,"ttl":60}')], [], [{ pausedTtlS: 60 }]],
  ['its settings are invalid', [...members, config('{"pause":')], [], [{}]],
])('the risk for Patroni if %s', (_, present, kept, risks) => {
  expect(patroniAtRisk(byKey(...present), kept)).toEqual(risks.map((risk) => ({ scope: '/service/db/', ...risk })))
})

test('recover keeps the locks only of the newest survivor', () => {
  const source = (kind: RecoverySource['kind'], revision: number, isOfOtherCluster = false): RecoverySource => ({
    kind,
    name: '',
    label: '',
    revision,
    isOfOtherCluster,
  })
  const all = [source('survivor', 9), source('survivor', 8), source('backup', 9), source('survivor', 99, true)]
  expect(all.map((each) => isPresentData(each, all))).toEqual([true, false, false, false])
})

test.each([
  [8, 'backup'],
  [9, undefined],
  [undefined, undefined],
])('with a survivor at revision %s, the certain source before the question is: %s', (revision, name) => {
  const sources: RecoverySource[] = [
    { kind: 'survivor', name: 'node1', label: '', revision },
    { kind: 'file', name: 'backup', label: '', revision: 9 },
  ]
  expect(surelyNewest(sources)?.name).toBe(name)
})

test('the warning of guessed TTLs names the keys that now count as locks, and the way to their values', () => {
  const guess = { prefix: '/licenses/', keys: 1, leastS: 60, mostS: 60, locks: ['/licenses/a'] }
  const { message, next } = guessesWarning([guess], '/saved/replay.db')
  expect(message).toMatch(/count as locks.*: \/licenses\/a$/)
  expect(next.join('\n')).toMatch(/keys get KEY --from \/saved\/replay.db[^]*--allow-old-locks/)
})

test('the keys of leases on a host keep their exact IDs, and an invalid list is no empty one', () => {
  const event =
    '{"type":1,"kv":{"key":"YQ==","mod_revision":9},"prev_kv":{"key":"YQ==","create_revision":2,"version":1,"lease":7587895123456789013}}'
  expect(parseDeletions(`{"Header":{},"Events":[${event}]}\n`)).toEqual([
    { key: Buffer.from('a'), value: Buffer.of(), lease: 7_587_895_123_456_789_013n, createRevision: 2, version: 1 },
  ])
  expect(parseDeletions('{"Events":[{"type":1')).toBeUndefined()
})
