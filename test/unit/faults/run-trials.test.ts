import { expect, test } from 'vitest'

import { pageText } from '../../faults/page-text.ts'
import { runRelease } from '../../faults/release.ts'
import { runTrials, summaryText, type Running } from '../../faults/run-trials.ts'
import { trialName, type Trial } from '../../faults/trials.ts'
import type { Measured } from '../../results/record.ts'

/** Two labs, in which each named trial fails this many times. `ran` lists all attempts. */
function twoLabs(failures: Record<string, number> = {}, hits = ['here', 'there']): Running & { ran: string[] } {
  const ran: string[] = []
  const labs = [1, 2].map((lab) => ({
    async run(trial: Trial) {
      const name = trialName(trial)
      ran.push(`${lab}: ${name}`)
      const fails = ran.filter((each) => each.endsWith(name)).length <= (failures[name] ?? 0)
      return { seconds: 5, hits, events: 2, ...(fails && { failure: 'a write was lost' }) }
    },
  }))
  return { labs, ran, repeats: true, isVerbose: false, mustHit: true, untilMs: Infinity, say() {} }
}

const trials: Trial[] = [
  { operation: 'restart', fault: 'kill' },
  { operation: 'down', fault: 'kill' },
  { operation: 'restart', fault: 'frozen', event: 3 },
]
const failures = { 'restart · kill': 1, 'down · kill': 2 }

test('the labs share the trials, and one lab repeats each failure once', async () => {
  const running = twoLabs(failures)
  const outcomes = await runTrials(trials, running)
  expect(running.ran).toEqual([
    '1: restart · kill',
    '2: down · kill',
    '1: down · kill',
    '1: restart · kill',
    '1: restart · frozen · event 3',
  ])
  expect(summaryText(outcomes).split('\n')).toEqual([
    'unstable: restart · kill',
    "failed: npm run test:faults -- --operation 'down' --fault 'kill'",
    '2 passed, 1 failed',
  ])
})

test('a trial whose fault did not happen fails', async () => {
  expect(summaryText(await runTrials(trials, twoLabs({}, [])))).toMatch(/0 passed, 3 failed$/)
})

test('a trial for which no time is left does not run, and does not pass', async () => {
  const running = { ...twoLabs(), untilMs: 0 }
  const outcomes = await runTrials(trials, running)
  expect(running.ran).toEqual([])
  expect(summaryText(outcomes)).toMatch(/^not run: .*\n0 passed, 3 failed$/s)
  expect(pageText(outcomes, [])).toContain('- **Not run:** down (kill)\n')
})

test('the page shows kills, other faults and failures', async () => {
  const page = pageText(await runTrials(trials, twoLabs(failures)), ['etcd 3.7.5'])
  expect(page).toContain('**2 trials passed and 1 did not, with 4 kills.**')
  expect(page).toContain('- Killed: `down`, `restart`\n- Other faults: frozen\n')
  expect(page).toContain('- **Failed:** down (kill)\n')
  expect(page).toContain('- etcd 3.7.5\n')
})

test('each result is saved, and a resumed run counts the kills of the trials that it leaves out', async () => {
  const saved = new Map<Trial, Measured>()
  await runTrials(trials, { ...twoLabs(failures), save: (trial, measured) => saved.set(trial, measured) })
  expect(trials.map((trial) => saved.get(trial)?.outcome)).toEqual(['unstable', 'failed', 'passed'])
  const resumed = {
    ...twoLabs(),
    passOf: (trial: Trial) => (trial.operation === 'down' ? undefined : saved.get(trial)),
  }
  expect(pageText(await runTrials(trials, resumed), [])).toContain('3 trials passed and 0 did not, with 4 kills')
  expect(resumed.ran).toEqual(['2: down · kill'])
})

test('a run for a release gives no faults to an operation that fails without them', async () => {
  const release = { seed: 'one', operations: ['restart', 'down'], isWanted: () => true }
  const outcomes = await runRelease(release, twoLabs({ 'down · none': 2 }))
  expect(outcomes.map(({ trial }) => trial.operation)).toEqual(['restart', 'down', 'restart'])
})

test('a fault for a release that comes too late is tried at an earlier event, and must then happen', async () => {
  const saved: string[] = []
  const running: Running = { ...twoLabs({}, []), repeats: false, save: (_, { outcome }) => saved.push(outcome) }
  await runRelease({ seed: 'one', operations: ['restart'], isWanted: () => true }, running)
  expect(saved).toEqual(['passed', 'skipped', 'failed'])
})
