import { expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { expectChangesHit, runChain } from '../../faults/chain.ts'
import { newMoments } from '../../instruments/moments.ts'
import type { Run, RunOptions } from '../../instruments/run-cli.ts'

let lastId = 0

function change(host: string, what: string, why = ''): RunEvent[] {
  const facts = { id: `c${++lastId}`, host, what }
  return [
    { type: 'change-begin', why, ...facts },
    { type: 'change-end', outcome: 'done', durationMs: 1, ...facts },
  ]
}

function stage(name: string, ...changes: RunEvent[][]): RunEvent[] {
  return [{ type: 'stage-begin', stage: name }, ...changes.flat()]
}

/** Returns the moments at which a chain kills a command that prints these events in each run. */
async function chainOf(eventsNow: () => RunEvent[], { byReason = false, isKilled = true } = {}): Promise<string[]> {
  const run = async ({ killExcept = { moments: [], byReason } }: Partial<RunOptions>): Promise<Run> => {
    const events = eventsNow()
    const at = isKilled ? events.findIndex(newMoments(killExcept)) : -1
    const output = { stdout: '', stderr: '', seconds: 1 }
    if (at === -1) return { ...output, events, code: 0, signal: null }
    return { ...output, events: events.slice(0, at + 1), code: null, signal: 'SIGKILL' }
  }
  const moments: string[] = []
  await runChain(run, { moments, byReason })
  return moments
}

test('a command that starts from the beginning each time is killed once at each moment', async () => {
  const moments = await chainOf(() => [
    { type: 'operation-step', operation: 'upgrade', step: 'run' },
    { type: 'record-written', operation: 'upgrade' },
    ...stage('one', change('a', 'restart'), change('b', 'restart')),
    ...stage('two', change('a', 'restart')),
  ])
  expect(moments).toEqual([
    'step run',
    'record-written',
    'during one · a · restart',
    'after one · a · restart',
    'during one · b · restart',
    'after one · b · restart',
    'during two · a · restart',
    'after two · a · restart',
  ])
})

test('a change that several hosts make in parallel counts once', async () => {
  const changes = ['a', 'b'].map((host) => ({ id: host, host, what: 'install', why: '' }))
  const wave: RunEvent = { type: 'wave', number: 1, changes }
  expect(await chainOf(() => stage('one', [wave], change('a', 'install'), change('b', 'install')))).toEqual([
    'during one · several hosts · install',
    'after one · several hosts · install',
  ])
})

test('the time in the name of a change does not make it a new one', async () => {
  let second = 10
  expect(await chainOf(() => change('a', `copy to member.2026-01-02T03-04-${++second}Z`))).toHaveLength(2)
})

test('changes with the same name can be told apart by their reasons', async () => {
  const events = (): RunEvent[] => [...change('a', 'record', 'it begins'), ...change('a', 'record', 'it is done')]
  expect(await chainOf(events)).toHaveLength(2)
  expect(await chainOf(events, { byReason: true })).toHaveLength(4)
})

test('a chain fails if it never ends, if a run passes a new moment alive, or if no change was hit', async () => {
  await expect(chainOf(() => change('a', `attempt ${lastId}`))).rejects.toThrow('no progress')
  await expect(chainOf(() => change('a', 'restart'), { isKilled: false })).rejects.toThrow('the next moment is during')
  expect(() => expectChangesHit(['step run', 'record-written'])).toThrow('the changes during which a run was killed')
})
