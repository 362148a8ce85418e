import type { ChildProcess } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

import type { RunEvent } from '#engine/events.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { seededRandom, testSeed } from '../instruments/seeded.ts'
import { isStopped } from '../instruments/while-stopped.ts'
import { blackout } from '../integration/support/blackout.ts'
import type { NodeName } from '../lab/lab.ts'
import { hosts } from './fault-cluster.ts'
import { faultOf, type FaultName } from './faults.ts'

/** Starts the run and causes the fault at its event. The fault is undone before this function returns. */
export async function runStruck(
  run: (options: Partial<RunOptions>) => Promise<Run>,
  fault: FaultName,
  killAt: number,
  survivor?: NodeName,
): Promise<Run> {
  if (fault === 'kill') return run({ killAt })
  if (fault === 'Ctrl-C') return run({ killAt, signal: 'SIGINT' })
  if (fault === 'blackout') return runToBlackout(run, { killAt })
  const struck = faultOf(fault)
  if (struck === undefined) return run({})
  const ended = new AbortController()
  let healed: Promise<void> | undefined
  const running = run({
    killAt,
    async whileStopped(event) {
      const heal = await struck.strike(survivor ?? hostOf(event, killAt))
      healed = sleep(struck.healAfterMs, undefined, { signal: ended.signal }).then(heal, heal)
    },
  })
  try {
    return await running
  } finally {
    ended.abort()
    await healed
  }
}

/** Freezes the controller where `options` would kill it. The hosts continue for a moment, so that the cut hits them inside their scripts. */
export async function runToBlackout(
  run: (options: Partial<RunOptions>) => Promise<Run>,
  options: Partial<RunOptions>,
): Promise<Run> {
  const { promise: started, resolve: onStart } = Promise.withResolvers<ChildProcess>()
  const running = run({ ...options, signal: 'SIGSTOP', onStart })
  running.catch(() => {})
  const controller = await started
  const hasEnded = (): boolean => controller.exitCode !== null || controller.signalCode !== null
  while (!hasEnded() && !isStopped(controller.pid)) await sleep(5)
  if (hasEnded()) return running
  await sleep(random() ** 2 * 1000)
  const endRun = (): Promise<Run> => (controller.kill('SIGKILL'), running)
  // After a failure, the frozen process would keep the controller's disk from all later trials.
  await blackout(hosts, endRun).finally(endRun)
  return running
}

const random = seededRandom(testSeed())

/** Does the same for a command without events, as soon as it is busy on a host. */
export async function runStruckWhenBusy(
  run: (options: Partial<RunOptions>) => Promise<Run>,
  fault: FaultName,
  busyHost: () => Promise<NodeName | undefined>,
): Promise<Run> {
  let controller: ChildProcess | undefined
  const ended = new AbortController()
  const running = run({ onStart: (child) => void (controller = child) }).finally(() => ended.abort())
  const strike = async (): Promise<void> => {
    let host: NodeName | undefined
    while ((host = await busyHost()) === undefined) {
      if (ended.signal.aborted) throw new Error(`the run ended before the fault: ${(await running).stdout}`)
      await sleep(500)
    }
    if (fault === 'kill' || fault === 'Ctrl-C') controller?.kill(fault === 'kill' ? 'SIGKILL' : 'SIGINT')
    if (fault === 'blackout') await blackout(hosts, () => (controller?.kill('SIGKILL'), running))
    const struck = faultOf(fault)
    if (struck === undefined) return
    const heal = await struck.strike(host)
    await sleep(struck.healAfterMs, undefined, { signal: ended.signal }).then(heal, heal)
  }
  const [result] = await Promise.all([running, strike()])
  return result
}

/** Returns the host of the event, or any host if the event has none. */
function hostOf(event: RunEvent, number: number): NodeName {
  const named = 'host' in event ? hosts.find((host) => host === event.host) : undefined
  return named ?? hosts[number % hosts.length] ?? 'node1'
}
