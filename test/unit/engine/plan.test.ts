import { describe, expect, test } from 'vitest'

import { allWaves, nextWave, stageAt } from '#engine/plan.ts'
import type { Change, Stage, Step } from '#engine/playbook.ts'

/** The finished changes of each host. */
type Things = Record<string, readonly string[]>

function change(host: string, what: string, takesDown?: true): Change<Things> {
  return {
    host,
    what,
    why: 'missing',
    ...(takesDown && { takesDown: host }),
    script: { text: ':' },
    timeoutMs: 1,
    predict: (observed) => ({ ...observed, [host]: [...(observed[host] ?? []), what] }),
  }
}

function step(what: string, options: { takesDown?: true; barrier?: true; needs?: string } = {}): Step<null, Things> {
  const { takesDown, barrier, needs } = options
  return {
    name: what,
    ...(barrier && { barrier }),
    next: (_, observed) =>
      Object.entries(observed)
        .filter(([, done]) => !done.includes(what) && (needs === undefined || done.includes(needs)))
        .map(([host]) => change(host, what, takesDown)),
  }
}

const named = (wave: Change<Things>[]): string[] => wave.map(({ host, what }) => `${host} ${what}`)
const nothing: Things = { a: [], b: [] }

describe('the next wave', () => {
  test('combines steps that take no member down, each planned on the result of the earlier ones', () => {
    const wave = nextWave([step('user'), step('files', { needs: 'user' })], null, nothing)
    expect(named(wave)).toEqual(['a user', 'b user', 'a files', 'b files'])
  })

  test('takes optional changes along after a barrier, but only if nothing else is left', () => {
    const optional = { risk: 'no timer', next: 'up' }
    const timer: Step<null, Things> = {
      name: 'timer',
      next: (...given) =>
        step('timer')
          .next(...given)
          .map((each) => ({ ...each, optional })),
    }
    const start = step('start', { barrier: true })
    expect(named(nextWave([start, timer], null, { a: [] }))).toEqual(['a start', 'a timer'])
    expect(named(nextWave([start, step('files'), timer], null, { a: [] }))).toEqual(['a start'])
  })

  test('contains no other change if it takes a member down', () => {
    const restart = step('restart', { takesDown: true })
    expect(named(nextWave([restart], null, nothing))).toEqual(['a restart'])
    expect(named(nextWave([step('files'), restart], null, nothing))).toEqual(['a files', 'b files'])
  })

  test('contains only the changes of a barrier, after all earlier changes', () => {
    const steps = [step('files'), step('start', { barrier: true }), step('remember')]
    expect(allWaves({ steps }, null, nothing).map(named)).toEqual([
      ['a files', 'b files'],
      ['a start', 'b start'],
      ['a remember', 'b remember'],
    ])
  })

  test('is empty if nothing differs', () => {
    expect(nextWave([step('files')], null, { a: ['files'] })).toEqual([])
  })
})

describe('all waves', () => {
  test('restart one member after the other', () => {
    const waves = allWaves({ steps: [step('restart', { takesDown: true })] }, null, nothing)
    expect(waves.map(named)).toEqual([['a restart'], ['b restart']])
  })

  test('fail with the name of a change whose prediction is wrong', () => {
    const forever: Step<null, Things> = {
      name: 'x',
      next: () => [{ ...change('a', 'x'), predict: (observed) => observed }],
    }
    expect(() => allWaves({ steps: [forever] }, null, nothing)).toThrow('x on a is planned again and again')
  })
})

describe('the next stage of an operation', () => {
  const stages = ['trust both', 'new leaves', 'trust the new'].map((name): Stage<null, readonly string[]> => {
    return { name, steps: [], reached: (_, observed) => observed.includes(name) }
  })

  test.for([
    [[], 0],
    [['trust both'], 1],
    [['new leaves'], 2],
    // At the end of a rotation, `trust both` is no longer reached. The rotation must not start again.
    [['trust the new'], 3],
  ] as const)('after %j, the next stage is number %i', ([reached, index]) => {
    expect(stageAt(stages, null, reached)).toBe(index)
  })
})
