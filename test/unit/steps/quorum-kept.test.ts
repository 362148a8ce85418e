import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { nextWave } from '#engine/plan.ts'
import { leaveCluster } from '#features/members/remove-steps.ts'
import { withHost, type ObservedState } from '#observe/state.ts'
import { runs } from '../../long-run.ts'
import { desiredState } from '../desired/samples.ts'
import { adds, cases, removes, replaces } from './quorum-cases.ts'
import { bootstrapped, mixtures, ofSize, observedIn, type Mixture } from './quorum-states.ts'
import { harmOf, interrupted, voting, walk } from './quorum-walk.ts'

describe('from any state of 1 to 9 members, every wave that is not refused keeps a majority', () => {
  test.each(Object.entries(cases))('%s', async (_, caseOf) => {
    await fc.assert(
      fc.property(mixtures, (mixture) => {
        expect(walk(caseOf(mixture))).toBeUndefined()
      }),
      { numRuns: runs(120) },
    )
  })

  test.each([
    ['member add', adds('3.6.18')],
    ['member replace', replaces],
    ['member remove', removes],
  ])('%s', async (_, caseOf) => {
    await fc.assert(
      fc.property(mixtures, (mixture) => {
        const found = caseOf(mixture)
        if (found !== 'refused') expect(walk(found)).toBeUndefined()
      }),
      { numRuns: runs(300) },
    )
  })

  test('member add without learners (3.3), except to a single member, which always loses its quorum until the second one runs', async () => {
    await fc.assert(
      fc.property(mixtures, (mixture) => {
        const found = adds('3.3.25')(mixture)
        if (found === 'refused' || voting(found.from).size === 1) return
        expect(walk(found)).toBeUndefined()
      }),
      { numRuns: runs(300) },
    )
  })

  test.each(Object.entries(cases).filter(([name]) => !name.startsWith('stop')))(
    '%s with --allow-downtime stops only members that the flag allows',
    async (_, caseOf) => {
      await fc.assert(
        fc.property(mixtures, (mixture) => {
          expect(walk(caseOf(mixture), true)).toBeUndefined()
        }),
        { numRuns: runs(40) },
      )
    },
  )
})

describe('the properties can fail', () => {
  const all = (size: number): Mixture => ({
    members: Array.from({ length: size }, () => 'healthy' as const),
    differ: Array.from({ length: size }, () => true),
    leader: 0,
  })

  test.each(Object.entries(cases).filter(([name]) => !['start', 'rotate-certs'].includes(name)))(
    '%s stops members of a healthy cluster',
    (_, caseOf) => {
      const { playbook, inventory, from, at } = caseOf(all(3))
      const taken = playbook.stages.flatMap((stage) => {
        const desired = desiredState(at?.(stage.target) ?? inventory, from, bootstrapped)
        return stage.steps.flatMap((step) => interrupted(nextWave([step], desired, from), from))
      })
      expect(taken.length).toBeGreaterThan(0)
    },
  )

  test('member remove accepts any of three healthy members, but only the stopped one if one is stopped', () => {
    const left = (mixture: Mixture): number | undefined => {
      const found = removes(mixture)
      if (found === 'refused') return undefined
      const { playbook, inventory, from, leaves = expect.fail() } = found
      const wave = nextWave(
        playbook.stages[0]?.steps ?? [],
        { ...desiredState(inventory, from, bootstrapped), leaves },
        from,
      )
      return voting(wave.reduce((state, change) => change.predict(state), from)).size
    }
    expect(left(all(3))).toBe(2)
    expect(left({ ...all(3), members: ['stopped', 'healthy', 'healthy'] })).toBeUndefined()
    expect(left({ ...all(3), members: ['healthy', 'healthy', 'stopped'] })).toBe(2)
  })

  test('a removal that loses the quorum is found', () => {
    const of = ofSize(3)
    const from = observedIn(of, { ...all(3), members: ['healthy', 'stopped', 'healthy'] })
    const desired = { ...desiredState(of, from, bootstrapped), leaves: { name: 'node3', id: 'id-node3' } }
    expect(harmOf(from, nextWave([leaveCluster], desired, from))).toMatch(/1 healthy of 2$/)
  })

  test('a restart of two members at once, or of one too many, is found', () => {
    const [of, change] = [
      ofSize(3),
      (host: string) => ({
        host,
        what: 'restart the member',
        why: '',
        script: { text: '' },
        timeoutMs: 1,
        predict: (observed: ObservedState) =>
          withHost(observed, host, (on) => ({ ...on, process: on.process && { ...on.process } })),
      }),
    ]
    const healthy = observedIn(of, all(3))
    expect(harmOf(healthy, [change('node1')])).toBeUndefined()
    expect(harmOf(healthy, [change('node1'), change('node2')])).toMatch(/1 healthy of 3 left/)
    const oneDown = observedIn(of, { ...all(3), members: ['healthy', 'healthy', 'stopped'] })
    expect(harmOf(oneDown, [change('node1')])).toMatch(/1 healthy of 3 left/)
    expect(harmOf(oneDown, [change('node3')])).toBeUndefined()
  })
})
