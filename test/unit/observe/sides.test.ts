import { expect, test } from 'vitest'

import { memberList } from '#observe/members.ts'
import { sidesOf, withOneSide } from '#observe/sides.ts'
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
    const observed = withOneSide(hostsWith(words, last))
    expect(
      sidesOf(observed)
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
    expect(sidesOf(hostsWith(words, 0))).toHaveLength(1)
  },
)
