import { describe, expect, test } from 'vitest'

import { checkQuorumIsLost } from '#features/recovery/recover/refusals.ts'
import { isQuorumLost } from '#preflight/quorum/lost.ts'
import { errorsOf } from '../../errors-of.ts'
import { away, cluster, etcd, host, memberDirectories, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()
const operation = { name: 'member remove', args: { node: 'node2' }, finish: 'x', since: '', controller: '', told: [] }
const all = memberEntries(of)
const files = memberDirectories()

// Before 3.5, etcd lists its members without a quorum, too.
describe('node3 is lost while the removal of the stopped node2 is unfinished', () => {
  test.for([
    ['lists node2 as a voter', all, false],
    ['lists node2 as a learner', all.map((each) => ({ ...each, isLearner: each.name === 'node2' })), true],
    ['no longer lists node2', all.filter(({ name }) => name !== 'node2'), true],
    ['returns no list', undefined, true],
  ] as const)('the advice and `recover` agree if etcd %s', ([, members, isLost]) => {
    const leaderless = etcd(of, 'node1', { healthy: false, members }, { leader: undefined })
    const hosts = new Map([
      ['node1', host(of, 'node1', { etcd: leaderless, files, operation })],
      ['node2', { ...stopped(of, 'node2'), files, operation }],
      ['node3', away],
    ])
    expect(isQuorumLost(of, { hosts })).toBe(isLost)
    const refusals = errorsOf(checkQuorumIsLost(of, members?.length ?? 3, { hosts })).map(({ answered }) => answered)
    expect(refusals).toEqual(isLost ? [] : ['quorum needs 2 of 3 members; found node1, node2'])
  })
})
