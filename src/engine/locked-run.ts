import { setTimeout as sleep } from 'node:timers/promises'

import { combineErrors, DeployError, DeployErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { apply } from './apply.ts'
import type { Emit } from './events.ts'
import { endIntent, writeRecord } from './intent.ts'
import type { Locks } from './locks.ts'
import { observe } from './observe.ts'
import { narrow, nextWave, stageAt, type Wave } from './plan.ts'
import type { Change, HostReading, Occasion, Probe, Stage, Step, Provider } from './playbook.ts'
import { refuse, refuseUnlessAllowed } from './refuse.ts'
import type { Outcome, RunContext } from './run-context.ts'

/** Applies the stages while this run holds the locks of all hosts. */
export async function runLocked<W, S, T>(
  stages: readonly Stage<W, S, T>[],
  provider: Provider<W, S, T>,
  context: RunContext,
  { readings }: Locks,
): Promise<Outcome<S>> {
  /** Hosts that must be read again, as the last wave may have changed them. */
  const stale = new Set([...context.connections.keys()].filter((host) => !readings.has(host)))
  const fitForQuorumCheck = new WeakSet(readings.values())
  /** Hosts on which an optional change has failed. */
  const givenUp = new Set<string>()
  let waves = 0

  await refresh('before changes')
  await provider.readMore?.(readings, context)
  refuse(context, provider.check(observed()))
  const desired = await prepare()
  const { intent } = context
  const atStart = observed()
  if (intent !== undefined) await writeRecord(intent, context, (host, path) => provider.textOn?.(atStart, host, path))
  const first = stageAt(stages, desired, atStart)
  for (let index = first; index < stages.length; index++) {
    const stage = stages[index] as Stage<W, S, T>
    const begun = index === first && stage.begun?.(desired, observed()) === true
    const before = stages[index - 1]
    if (before?.pause !== undefined && !begun) {
      const isPassed = passesPause(before, index === first)
      if (!((await context.atPause?.(isPassed)) ?? isPassed)) return pausedAt(before)
    }
    await reach(stage)
  }
  for (const { optional } of stages) if (optional !== undefined) await tryOptional(optional)
  if (intent !== undefined && intent.stays !== true) await endIntent(intent, context)
  return { observed: observed() }

  async function reach(stage: Stage<W, S, T>): Promise<void> {
    const { emit } = context
    emit({ type: 'stage-begin', stage: stage.name })
    try {
      await waveAfterWave(stage)
      emit({ type: 'stage-end', stage: stage.name, outcome: 'reached' })
    } catch (error) {
      emit({ type: 'stage-end', stage: stage.name, outcome: 'failed' })
      throw error
    }
  }

  async function tryOptional({ steps, what, next }: NonNullable<Stage<W, S, T>['optional']>): Promise<void> {
    try {
      await waveAfterWave({ ...stages.at(-1), name: what, steps, reached: () => true })
    } catch (error) {
      if (context.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
      for (const { host, message, answered } of error instanceof DeployErrors ? error.problems : [error]) {
        const cause = answered === undefined ? message : `${message} (${answered})`
        context.emit({ type: 'warning', host, message: `${what} may be missing or outdated: ${cause}`, next: [next] })
      }
    }
  }

  async function waveAfterWave(stage: Stage<W, S, T>): Promise<void> {
    const applied = new Map<string, number>()
    let waits = 0
    for (;;) {
      context.signal.throwIfAborted()
      const { wave, desired } = await plan(stage)
      if (wave.length === 0) {
        if (stage.waitUntilReached !== true || stage.reached(desired, observed())) return
        if (++waits === maxWaits) throw notReached(stage.name)
        await sleep(waitMs, undefined, { signal: context.signal }).catch(() => {})
        markStale()
        continue
      }
      const down = wave.find((change) => change.takesDown !== undefined)
      if (down !== undefined && !(await isAllowed(down, desired))) continue
      await applyFrom(observed(), wave, { stage, desired, applied, readsAll: false })
    }
  }

  /** Applies the wave. If it tests itself, and so does the predicted next one, that follows without a reading. */
  async function applyFrom(state: S, wave: Wave<S>, run: StageRun<W, S, T>): Promise<void> {
    for (const change of wave) countAttempt(run.applied, change)
    const predicted = wave.reduce((before, change) => change.predict(before), state)
    const next = nextWave(stepsOf(run.stage), run.desired, predicted)
    if (next.length > 0 && [...wave, ...next].every((change) => change.testsItself === true && !isGuarded(change))) {
      await applyWave(wave, 'during changes', 'no host')
      context.signal.throwIfAborted()
      return applyFrom(predicted, next, { ...run, readsAll: true })
    }
    const stopFollows = next.some(({ takesDown }) => takesDown !== undefined)
    const reads = run.readsAll || next.length === 0 || stopFollows ? 'all hosts' : 'its hosts'
    await applyWave(wave, stopFollows ? 'before a stop' : 'during changes', reads)
  }

  function stepsOf({ steps }: Stage<W, S, T>): Step<W, S>[] {
    return narrow(steps, context.on).map((step) => ({
      ...step,
      next: (wanted, state) =>
        step.next(wanted, state).filter(({ host, optional }) => optional === undefined || !givenUp.has(host)),
    }))
  }

  /** Plans the next wave. If that takes a member down, all hosts are read again and the wave is planned again. */
  async function plan(stage: Stage<W, S, T>): Promise<{ wave: Wave<S>; desired: W }> {
    const checked = async (): Promise<{ wave: Wave<S>; desired: W }> => {
      await provider.readMore?.(readings, context)
      // The steps ignore unreachable hosts, so without this check the run would succeed without them.
      refuse(context, provider.check(observed()))
      const prepared = await prepare(stage)
      const desired = stage.desired?.(prepared, observed()) ?? prepared
      return { desired, wave: nextWave(stepsOf(stage), desired, observed()) }
    }
    const planned = await checked().catch(async (error: unknown) => {
      // The last wave may have changed a host since it was read, for example a member that was about to write its first
      // files.
      if (!(error instanceof DeployError) || stale.size === 0) throw error
      await refresh()
      return checked()
    })
    const takesDown = planned.wave.some(isGuarded)
    const isOld = (reading: HostReading | undefined): boolean =>
      reading?.kind !== 'read' || !fitForQuorumCheck.has(reading) || Date.now() - reading.endedAtMs > guardedReadingMs
    if (takesDown) markStale(isOld)
    if ((planned.wave.length > 0 && !takesDown) || stale.size === 0) return planned
    await refresh(takesDown ? 'before a stop' : 'during changes')
    const again = await checked()
    // The new readings may show a need to stop a member, for which they lack facts.
    return !takesDown && again.wave.some(isGuarded) ? plan(stage) : again
  }

  /** Returns false if the user was asked: the hosts may have changed meanwhile, so the wave must be planned again. */
  async function isAllowed(change: Change<S>, desired: W): Promise<boolean> {
    const refusal = provider.guard(change, desired, observed())
    if (refusal === undefined) return true
    if (refusal.allowedBy !== undefined && context.allowDowntime) return true
    await refuseUnlessAllowed(context.ask, refusal)
    context.allowDowntime = true
    markStale()
    await refresh('before a stop')
    return false
  }

  /** All hosts must be read again before a member goes down, and at the end. */
  async function applyWave(wave: Wave<S>, when: Occasion, reads: 'all hosts' | 'its hosts' | 'no host'): Promise<void> {
    const probes = (host: string): Probe[] => (reads === 'no host' ? [] : provider.probes(host, when))
    waves++
    markStale()
    const outside = [...context.connections.keys()].filter((name) => wave.every(({ host }) => host !== name))
    let others: Promise<Map<string, HostReading>> | undefined
    let running = wave.length
    const record = recordChanged(wave)
    const emit: Emit = (event) => {
      record(event)
      if (event.type !== 'change-end' || event.outcome !== 'done' || --running > 0) return
      if (reads !== 'all hosts' || outside.length === 0) return
      // Read only the hosts outside the wave. The others are read by the command that changes them.
      others = observe({ ...context, probes }, outside)
      // Awaited after the wave, which may fail first.
      others.catch(() => {})
    }
    const applied = await apply({ ...context, emit, probes }, wave, waves)
    if (reads !== 'no host') keep([...applied.readings, ...((await others) ?? [])], when)
    for (const { takesDown } of wave) if (takesDown !== undefined) context.restarted.add(takesDown)
    for (const { host } of applied.givenUp) givenUp.add(host)
    const { failures } = applied
    if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
  }

  /** Counts a host as changed as soon as a change begins, as an interrupted change may have taken effect. */
  function recordChanged(wave: Wave<S>): Emit {
    const { emit, changed } = context
    const waits = new Set(wave.filter(({ waits: only }) => only === true).map(({ host, what }) => `${host}: ${what}`))
    return (event) => {
      if (event.type === 'change-begin' && !waits.has(`${event.host}: ${event.what}`)) changed.add(event.host)
      emit(event)
    }
  }

  async function prepare(stage?: Stage<W, S, T>): Promise<W> {
    const target = stage?.target
    const desired = await provider.prepare(observed(), { purpose: 'apply', ...(target !== undefined && { target }) })
    if (desired === undefined) throw new Error('nothing was prepared')
    refuse(context, provider.checkDesired(desired, observed()))
    return desired
  }

  async function refresh(when: Occasion = 'during changes'): Promise<void> {
    if (stale.size > 0)
      keep(await observe({ ...context, probes: (host) => provider.probes(host, when) }, [...stale]), when)
  }

  function keep(fresh: Iterable<[string, HostReading]>, when: Occasion): void {
    for (const [host, reading] of fresh) {
      readings.set(host, reading)
      stale.delete(host)
      if (when !== 'during changes') fitForQuorumCheck.add(reading)
    }
  }

  function markStale(which: (reading: HostReading | undefined) => boolean = () => true): void {
    for (const host of context.connections.keys()) if (which(readings.get(host))) stale.add(host)
  }

  function observed(): S {
    const inOrder = [...context.connections.keys()].flatMap((host) => {
      const reading = readings.get(host)
      return reading === undefined ? [] : [[host, reading] as const]
    })
    return provider.observedFrom(new Map(inOrder))
  }

  /** `--continue` passes only the current pause, and only if an earlier run has printed what to do there. */
  function passesPause(stage: Stage<W, S, T>, first: boolean): boolean {
    const { pauses, intent } = context
    if (pauses === 'all') return true
    return pauses === 'next' && first && intent?.operation.told.includes(stage.name) === true
  }

  /** The command prints the instructions for this pause. Then `recordPause` allows `--continue` to pass it. */
  function pausedAt({ name, pause = '' }: Stage<W, S, T>): Outcome<S> {
    context.emit({ type: 'pause', stage: name, message: pause })
    return { observed: observed(), pausedAt: { stage: name, message: pause } }
  }
}

interface StageRun<W, S, T> {
  stage: Stage<W, S, T>
  desired: W
  /** How often each change has been applied. */
  applied: Map<string, number>
  /** An earlier wave has changed hosts without reading them. */
  readsAll: boolean
}

/** The quorum check needs readings that are not older than this. Downloads and questions take longer. */
const guardedReadingMs = 2000

/** Long enough for an election, which takes one or two seconds. */
const maxWaits = 10
const waitMs = 1000

function isGuarded<S>({ takesDown, needsFreshReading }: Change<S>): boolean {
  return takesDown !== undefined || needsFreshReading === true
}

/** Stops the run if a change is needed a third time, as it evidently does not work. */
function countAttempt<S>(applied: Map<string, number>, change: Change<S>): void {
  const key = `${change.host}: ${change.what}`
  const times = (applied.get(key) ?? 0) + 1
  applied.set(key, times)
  if (times <= 2) return
  throw new DeployError({
    message: `${change.what}: applied twice, but the difference remains`,
    host: change.host,
    tried: change.what,
    answered: change.diff ?? change.why,
    next:
      change.waits === true
        ? `the host may be overloaded, so that its member answers only at times; to find out: ${suggest`diagnose`}`
        : 'compare the difference above with the host: another program may revert the change, or the host may not support it',
  })
}

/** A stage needs a healthy member that accepts its change, but found none in time. */
function notReached(stage: string): DeployError {
  return new DeployError({
    message: `stage not reached: ${stage}`,
    tried: 'wait for a healthy member that accepts the change',
    answered: 'no healthy member has accepted it',
    next: [`find the cause and fix it: ${suggest`status`}`, 'run the same command again to resume'],
  })
}
