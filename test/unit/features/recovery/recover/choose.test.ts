import { expect, test } from 'vitest'

import { chooseSource, noChoice, type RecoverySource } from '#features/recovery/recover/choose.ts'

function source(name: string, revision: number | undefined, parts: Partial<RecoverySource> = {}): RecoverySource {
  return { kind: name === 'backup' ? 'backup' : 'survivor', name, label: name, revision, keys: 5, ...parts }
}

const damaged = source('node1', undefined, { doubt: 'its database cannot be read' })
/** A survivor whose log ends in `term`, with some entries that it does not know to be committed. */
const logged = (name: string, revision: number, term: number, unconfirmed = 0, index = 50, clusterId = 'a') =>
  source(name, revision, { log: { clusterId, term, index, unconfirmed } })
const ofLostMember = (revision: number) => source('backup', revision, { isOfLostMember: true })
/** A survivor at revision 9 with three such entries, whose database was at `revisionBefore` without them. */
const appliedFrom = (revisionBefore: number) =>
  source('node1', 9, { log: { clusterId: 'a', term: 2, index: 50, unconfirmed: 3, revisionBefore } })
const earlier = source('backup', 99, { isOfOtherCluster: true })

test.each<[string, RecoverySource[], string | undefined, string]>([
  ['the highest revision wins', [source('node1', 9), source('node2', 10)], undefined, 'node2'],
  ['a backup wins against an outdated survivor', [source('node1', 9), source('backup', 10)], undefined, 'backup'],
  ['a survivor wins against an equal backup', [source('backup', 9), source('node1', 9)], undefined, 'node1'],
  ['a backup of an earlier cluster never wins', [earlier, source('node1', 9)], undefined, 'node1'],
  [
    'the writes of a leader that was cut off lose',
    [logged('node1', 20, 2, 12), logged('node2', 9, 3)],
    undefined,
    'node2',
  ],
  ['and may differ', [{ ...logged('node1', 9, 2, 1), sum: 1 }, logged('node2', 9, 3)], undefined, 'node2'],
  ['but not committed ones', [logged('node1', 20, 2, 1), logged('node2', 9, 3)], undefined, 'node1'],
  ['nor those of another cluster', [logged('node1', 20, 2, 12), logged('node2', 9, 3, 0, 50, 'b')], undefined, 'node1'],
  ['the end of the longer log counts', [logged('node1', 9, 2), logged('node2', 10, 2, 5)], undefined, 'node2'],
  ['so does a lease or a user in it', [logged('node1', 9, 2), logged('node2', 9, 2, 1, 51)], undefined, 'node2'],
  ['a survivor has the writes of its own backup', [source('backup', 9), logged('node1', 9, 2, 3)], undefined, 'node1'],
  ['and those of any that it knows to be committed', [ofLostMember(6), logged('node1', 9, 2, 3)], undefined, 'node1'],
  ['or has in its database', [ofLostMember(9), appliedFrom(9)], undefined, 'node1'],
  ['--from selects such a backup', [earlier, source('node1', 9)], 'backup', 'backup'],
  ['--from selects older data', [source('node1', 9), source('node2', 10)], 'node1', 'node1'],
  ['--from ignores a damaged survivor', [damaged, source('backup', 3)], 'backup', 'backup'],
])('%s', (_, sources, from, name) => {
  expect(chooseSource(sources, from, ['recover']).name).toBe(name)
})

test.each<[string, RecoverySource[], string | undefined, RegExp]>([
  ['a damaged survivor may have newer data', [damaged, source('backup', 3)], undefined, /node1 may be damaged/],
  ['survivors have diverged', [source('node1', 9), source('node2', 9, { keys: 4 })], undefined, /different keys/],
  ['a value differs', [source('node1', 9, { sum: 1 }), source('node2', 9, { sum: 2 })], undefined, /or values/],
  [
    'that keeps one from starting',
    [source('node1', 9, { sum: 1 }), source('node2', 9, { sum: 2, doubt: 'it cannot start' })],
    undefined,
    /or values/,
  ],
  ['a backup may have other writes', [ofLostMember(7), logged('node1', 9, 2, 3)], undefined, /never have been/],
  ['than the database has', [ofLostMember(9), appliedFrom(8)], undefined, /never have been/],
  ['nothing is readable', [damaged], undefined, /survivors cannot be read/],
  ['the named source is unreadable', [damaged, source('backup', 3)], 'node1', /node1 cannot be read/],
])('no source is chosen if %s', (_, sources, from, message) => {
  expect(() => chooseSource(sources, from, ['recover'])).toThrow(message)
})

test('the refusal has a command for each readable source, the newest first', () => {
  const { next } = noChoice('', [damaged, source('backup', 3), source('node2', 8)], ['recover'])
  expect(next.map((line) => line.split('recover --from ')[1])).toEqual(['node2', 'backup', 'FILE'])
})
