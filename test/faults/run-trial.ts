import { expect } from 'vitest'

import { expectUnharmed } from '../instruments/expect-unharmed.ts'
import { countEvents, nthEvent } from '../instruments/kill-events.ts'
import type { Report } from '../instruments/recorder.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { expectAllSaved } from '../integration/support/blackout.ts'
import { eventsOf, eventText } from '../integration/support/run-events.ts'
import { existingDisks, syncDisk } from '../lab/disks.ts'
import { expectChangesHit, runChain } from './chain.ts'
import { Elections } from './elections.ts'
import { expectIntact } from './expect-intact.ts'
import { expectTidyEnd } from './expect-tidy-end.ts'
import { hosts, type FaultCluster } from './fault-cluster.ts'
import { cutsPower, faultOf } from './faults.ts'
import { Load } from './load.ts'
import { nameOf, type Begun, type Operation } from './operation.ts'
import { operations } from './operations.ts'
import { runStruck, runStruckWhenBusy, runToBlackout } from './strike.ts'
import { trialName, type Result, type Trial } from './trials.ts'

/**
 * Runs the operation with its faults, and the same command again after each. Expects that it succeeds in the end, that no data is lost,
 * that there was no unnecessary election, and that the cluster is healthy. After a failure the cluster must not be used again.
 */
export async function runTrial(cluster: FaultCluster, trial: Trial): Promise<Result> {
  const operation = operations.find((each) => nameOf(each) === trial.operation)
  if (operation === undefined) throw new Error(`unknown operation: ${trial.operation}`)
  const startedMs = performance.now()
  const load = new Load(cluster)
  const done: Done = { runs: [], hits: [] }
  let failure: string | undefined
  try {
    cluster.useDisks(cutsPower(trial.fault))
    await cluster.readyFor(operation)
    await runUnderLoad({ cluster, operation, trial, load, ...done })
    if (operation.leavesOther) cluster.forget()
  } catch (error) {
    const { message, stack = message } = error as Error
    failure = stack.includes(message) ? stack : message
  } finally {
    await load.end()
  }
  return {
    seconds: Math.round((performance.now() - startedMs) / 1000),
    hits: done.hits,
    events: operation.busyHost === undefined ? countEvents(done.runs[0]?.events ?? []) : 1,
    ...(failure !== undefined && { failure }),
  }
}

/** These lists grow during the trial. */
interface Done {
  runs: Run[]
  hits: string[]
}

interface Tried extends Done {
  cluster: FaultCluster
  operation: Operation
  trial: Trial
  load: Load
}

type Runner = (options: Partial<RunOptions>) => Promise<Run>

async function runUnderLoad(tried: Tried): Promise<void> {
  const { cluster, operation, trial, load, runs, hits } = tried
  const begun = await load.begin(operation)
  const hasBooted = cutsPower(trial.fault)
  // What the test has prepared must not be lost.
  if (hasBooted) await Promise.all(existingDisks().map(syncDisk))
  const isServed = operation.clients === 'served' && !hasBooted && faultOf(trial.fault)?.hitsMembers !== true
  const elections = isServed ? new Elections() : undefined
  const run: Runner = async (options) => {
    const command = [operation.command, ...argsNow(begun, tried)]
    const start = (): Promise<Run> => cluster.site.run(command, { timeoutMs: 360_000, ...options })
    const ended = await (elections?.during(start) ?? start())
    runs.push(ended)
    return ended
  }
  const isBlackout = trial.fault === 'blackout'
  const isChain =
    (trial.fault === 'kill' || isBlackout) && trial.event === undefined && operation.busyHost === undefined
  const link: Runner = isBlackout ? (options) => runToBlackout(run, options) : run
  if (isChain) await runChain(link, { moments: hits, byReason: operation.byReason === true, duringOnly: isBlackout })
  else await runWithOneFault(run, begun, tried)
  expectFinished(tried)
  if (isChain) expectChangesHit(hits)
  if (trial.fault === 'blackout when done') {
    hits.push('after the end')
    // A boot would bring lost hosts back.
    await expectAllSaved(cluster.site, begun.survivor === undefined ? hosts : [begun.survivor])
  }
  const needless = await elections?.needless()
  await begun.end?.(runs.length, { hasBooted })
  const report = await load.stop()
  if (report !== undefined) await expectServed(report, elections, needless)
  await expectIntact(cluster, trialName(trial), { hasBooted, attention: operation.leavesAttention })
}

/** While the operation has its record, every second run uses the other arguments that finish it. */
function argsNow({ args, finish = args }: Begun, { runs, trial }: Tried): string[] {
  const isOpen = hasEvent(runs, 'record-written') && !hasEvent(runs, 'record-removed')
  return isOpen && (runs.length + (trial.event ?? 0)) % 2 === 0 ? finish : args
}

async function runWithOneFault(run: Runner, { survivor }: Begun, { operation, trial, hits }: Tried): Promise<void> {
  const { fault, event = 1 } = trial
  if (fault === 'none' || fault === 'blackout when done') return void (await run({}))
  if (operation.busyHost === undefined) {
    const struck = await runStruck(run, fault, event, survivor)
    const at = nthEvent(event)(struck.stdout)
    if (at !== undefined) hits.push('what' in at ? `${at.type} · ${'host' in at ? at.host : ''} · ${at.what}` : at.type)
    if (fault === 'Ctrl-C') expectTidyEnd(struck, event)
  } else {
    const struck = await runStruckWhenBusy(run, fault, operation.busyHost)
    hits.push('while a host works')
    if (fault === 'Ctrl-C') expect(struck.code, eventText(struck)).toBe(130)
  }
  await run({})
}

function expectFinished({ operation, runs }: Tried): void {
  const last = runs.at(-1)
  const isRefused = operation.once === true && hasEvent(runs.slice(0, -1), 'record-removed')
  const succeeded = operation.mayDiffer && last?.code === 4 ? 4 : 0
  expect(last?.code, last && eventText(last)).toBe(isRefused ? 3 : succeeded)
}

/** Without `elections` the clients need not be served all the time, but must lose nothing. */
async function expectServed(report: Report, elections: Elections | undefined, needless = 0): Promise<void> {
  if (elections === undefined) return expectUnharmed(report, { failed: Infinity })
  const longestGapMs = 2000 + report.ownStallMs
  const isDisturbed = needless > 0 || report.longestGapMs > longestGapMs
  // If the whole machine or its disk stalls, etcd elects a leader because of that, and clients wait for it.
  if (isDisturbed && (report.ownStallMs >= 500 || (await elections.hasDiskStalled()))) {
    console.log('The machine has stalled, so elections and gaps are not judged.')
    return expectUnharmed(report)
  }
  expectUnharmed(report, { longestGapMs })
  expect(needless, 'elections that no restart of a leader explains').toBeLessThanOrEqual(0)
}

function hasEvent(runs: readonly Run[], type: 'record-written' | 'record-removed'): boolean {
  return runs.some((run) => eventsOf(run, type).length > 0)
}
