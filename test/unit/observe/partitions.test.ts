import { expect, test } from 'vitest'

import { memberList } from '#observe/members.ts'
import { partitionsOf, withOnePartition } from '#observe/partitions.ts'
import type { ObservedState, ReachedHost } from '#observe/state.ts'

/** Each word is a host: its cluster ID, then the members that it lists unless it is stopped. `a` was set up, after `z`. */
function hostsWith(words: string, lastToAnswer: number): ObservedState {
  const hosts = words.split(' ').map((word, index) => {
    const [clusterId, ...ids] = word.split('')
    const etcd = {
      healthy: true,
      clusterId,
      status: { memberId: ids[index % ids.length] },
      members: ids.map((id) => ({ id, isLearner: false })),
    }
    const clock = { latestMs: Number(index === lastToAnswer) }
    const report = ids.length === 0 ? { logIds: { clusterId } } : { etcd }
    return [
      `${index + 1}`,
      {
        kind: 'reached',
        clock,
        formed: { clusterId: clusterId === 'z' ? 'z' : 'a' },
        ...report,
      } as unknown as ReachedHost,
    ] as const
  })
  return { hosts: new Map(hosts.toSorted(([, a], [, b]) => a.clock.latestMs - b.clock.latestMs)) }
}

test.each([
  ['one member is restored', 'b9 a123 a123', '23 1', '123'],
  ['the restored member is stopped', 'a123 a123 b', '12 3', '123'],
  ['only the restored member runs', 'a a b9', '12 3', undefined],
  ['most members are restored', 'a b89 b89', '1 23', undefined],
  ['all are restored together', 'b789 b789 b789', '123', '789'],
  ['each is restored alone', 'b7 c8 d9', '1 2 3', '7'],
  ['each is restored alone with the defaults, which give equal IDs', 'b9 b9 b9', '1 2 3', '9'],
  ['most hosts have returned from an ended cluster', 'b9 a123 a123 z z z z', '23 1', '123'],
  ['one has forced a new cluster', 'a1 a123 a123', '23 1', '123'],
])('if %s, the order of the answers decides nothing', (_, words, sides, members) => {
  for (const last of [0, 1, 2]) {
    const observed = withOnePartition(hostsWith(words, last))
    expect(
      partitionsOf(observed)
        .map(({ hosts }) => hosts.join(''))
        .join(' '),
    ).toBe(sides)
    expect(
      memberList(observed)
        ?.map(({ id }) => id)
        .join(''),
    ).toBe(members)
  }
})

test.each(['a123 a12 a123', 'a1 a12', 'a123 a a123', 'a12 a12 z z z'])(
  'a change of members, or a stop, is no split: %s',
  (words) => {
    expect(partitionsOf(hostsWith(words, 0))).toHaveLength(1)
  },
)

/** Each word is a host, whose member has its number as ID: `+` and the list that it serves, or stored voters, `-` and removed ones. */
function withStoredLists(words: string): ObservedState {
  const hosts = words.split(' ').map((word, index) => {
    const memberId = String(index + 1)
    const [voters = [], removed = []] = word.split('-').map((ids) => ids.match(/\d/g) ?? [])
    const members = voters.map((id) => ({ id, isLearner: false }))
    const report = word.startsWith('+')
      ? { etcd: { healthy: true, clusterId: 'a', status: { memberId }, members } }
      : { logIds: { clusterId: 'a', memberId }, storedList: word === '?' ? undefined : { voters, removed } }
    return [memberId, { kind: 'reached', formed: { clusterId: 'a' }, ...report } as unknown as ReachedHost] as const
  })
  return { hosts: new Map(hosts) }
}

test.each([
  ['a forced member is stopped', '+123 +123 3-12', '12 3'],
  ['it is the first host', '1-23 +123 +123', '23 1'],
  ['all members are stopped', '123 123 3-12', '12 3'],
  ['only one other host answers', '1-23 123', '2 1'],
  ['two forced members are stopped', '+12345 +12345 +12345 4-1235 5-1234', '123 4 5'],
  ['a stopped member has missed two replacements', '+453 +453 123', '123'],
  ['a stopped member knows of a removal', '+123 +123 123-4', '123'],
  ['a removed member still has its data', '12-3 12-3 123', '123'],
  ['a database cannot be read', '+123 +123 ?', '123'],
])('if %s, the stored lists give the sides', (_, words, sides) => {
  expect(
    partitionsOf(withStoredLists(words))
      .map(({ hosts }) => hosts.join(''))
      .join(' '),
  ).toBe(sides)
})
