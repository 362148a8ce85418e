import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import {
  failuresSurvived,
  mayAdd,
  mayRemove,
  mayTakeDown,
  quorumOf,
  type VoterHealth,
  type Voter,
} from '#etcd/quorum.ts'

const health = fc.constantFrom<VoterHealth>('healthy', 'down', 'unknown')
const voters = fc
  .array(health, { minLength: 1, maxLength: 9 })
  .map((all) => all.map((each, index): Voter => ({ name: `node${index + 1}`, health: each })))

const three = (...all: VoterHealth[]): Voter[] => all.map((each, index) => ({ name: `node${index + 1}`, health: each }))

describe('the quorum check', () => {
  test.for([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [7, 4],
    [9, 5],
  ] as const)('a majority of %i voters is %i', ([count, quorum]) => {
    expect(quorumOf(count)).toBe(quorum)
  })

  test('allows a stop of a voter that may be voting only if a majority of all voters stays healthy', async () => {
    await fc.assert(
      fc.property(voters, fc.nat(8), (all, index) => {
        const chosen = all[index % all.length] as Voter
        const verdict = mayTakeDown(chosen.name, all)
        const left = all.filter((voter) => voter.health === 'healthy' && voter.name !== chosen.name).length
        if (chosen.health === 'down') expect(verdict.kind).toBe('already-down')
        else expect(verdict.kind).toBe(left * 2 > all.length ? 'may' : 'refused')
      }),
    )
  })

  test('leaves a healthy majority after several stops in any order', async () => {
    await fc.assert(
      fc.property(voters, fc.array(fc.nat(8), { maxLength: 20 }), (all, order) => {
        let now = all
        for (const index of order) {
          const { name } = now[index % now.length] as Voter
          if (mayTakeDown(name, now).kind !== 'may') continue
          now = now.map((voter) => (voter.name === name ? { ...voter, health: 'down' } : voter))
          expect(now.filter((voter) => voter.health === 'healthy').length * 2).toBeGreaterThan(now.length)
        }
      }),
    )
  })

  test('ignores learners, which can always be stopped', async () => {
    await fc.assert(
      fc.property(voters, fc.nat(8), fc.array(fc.string(), { maxLength: 3 }), (all, index, names) => {
        const learners = names.map((name) => `learner ${name}`)
        const { name } = all[index % all.length] as Voter
        expect(mayTakeDown(name, all, learners)).toEqual(mayTakeDown(name, all))
        for (const learner of learners) expect(mayTakeDown(learner, all, learners).kind).toBe('already-down')
      }),
    )
  })

  test('returns none-to-spare only if the cluster is too small to stop any voter', async () => {
    await fc.assert(
      fc.property(voters, fc.nat(8), (all, index) => {
        const chosen = all[index % all.length] as Voter
        const verdict = mayTakeDown(chosen.name, all)
        if (verdict.kind !== 'refused' || chosen.health !== 'healthy') return
        expect(verdict.because).toBe(all.length <= 2 ? 'none-to-spare' : 'quorum-would-be-lost')
      }),
    )
  })

  test('explains the arithmetic', () => {
    expect(mayTakeDown('node1', three('healthy', 'healthy', 'down'))).toEqual({
      kind: 'refused',
      arithmetic: 'node3 is down; stopping node1 would leave 1 of 3 voters, but the quorum is 2',
      because: 'quorum-would-be-lost',
    })
  })

  test('does not count a member that did not answer as healthy or as down', () => {
    expect(mayTakeDown('node1', three('unknown', 'healthy', 'down'))).toMatchObject({ because: 'not-known' })
    expect(mayTakeDown('node1', three('healthy', 'healthy', 'unknown')).kind).toBe('refused')
    expect(mayTakeDown('node1', three('unknown', 'healthy', 'healthy')).kind).toBe('may')
  })

  test('refuses to stop an unknown member', () => {
    const one = three('healthy')
    expect(mayTakeDown('learner', one, ['learner']).kind).toBe('already-down')
    expect(mayTakeDown('unknown', one)).toMatchObject({ kind: 'refused', because: 'not-known' })
  })

  test('counts how many more voters can fail', () => {
    const all = [
      three('healthy', 'healthy', 'healthy'),
      three('healthy', 'healthy', 'down'),
      three('healthy', 'down', 'unknown'),
    ]
    expect(all.map((each) => failuresSurvived(each))).toEqual([1, 0, -1])
  })
})

describe('adding and removing members', () => {
  test('an add requires a healthy majority of the larger cluster, except for the second member', async () => {
    await fc.assert(
      fc.property(voters, (all) => {
        const healthy = all.filter((voter) => voter.health === 'healthy').length
        const expected = all.length === 1 ? healthy === 1 : healthy * 2 > all.length + 1
        expect(mayAdd(all, '3.6.18').kind).toBe(expected ? 'may' : 'refused')
      }),
    )
  })

  test('a removal requires a healthy majority of the remaining members, so the last one cannot be removed', async () => {
    await fc.assert(
      fc.property(voters, fc.nat(8), (all, index) => {
        const { name } = all[index % all.length] as Voter
        const others = all.filter((voter) => voter.name !== name)
        const healthy = others.filter((voter) => voter.health === 'healthy').length
        expect(mayRemove(name, all).kind).toBe(healthy * 2 > others.length ? 'may' : 'refused')
      }),
    )
  })

  test('an add is refused with one of three members down, but not with one of four', () => {
    expect(mayAdd(three('healthy', 'healthy', 'down'), '3.6.18')).toEqual({
      kind: 'refused',
      because: 'quorum-would-be-lost',
      arithmetic: 'a cluster of 4 must have 3 healthy, 2 are (not healthy: node3)',
    })
    expect(mayAdd(three('healthy', 'healthy', 'healthy', 'down'), '3.6.18').kind).toBe('may')
    expect(mayRemove('node3', three('healthy', 'healthy', 'down')).kind).toBe('may')
  })

  test.each(['3.4.23', '3.5.29', '3.6.10'])(
    'etcd %s accepts a new member only if all voters are healthy',
    (version) => {
      expect(mayAdd(three('healthy', 'healthy', 'healthy', 'down'), version)).toMatchObject({
        arithmetic: `to add a member, etcd ${version} must have 4 healthy, 3 are (not healthy: node4)`,
      })
      expect(mayAdd(three('healthy', 'healthy', 'healthy', 'healthy'), version).kind).toBe('may')
    },
  )
})
