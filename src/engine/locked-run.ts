import { setTimeout as sleep } from 'node:timers/promises'

import { combineErrors, DeployError, DeployErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { apply } from './apply.ts'
import type { Emit } from './events.ts'
import { endRecord, writeRecord } from './located-record.ts'
import type { Locks } from './locks.ts'
import { observe } from './observe.ts'
import { narrow, nextWave, stageAt, type Wave } from './plan.ts'
import type { Change, HostReading, Occasion, Probe, Stage, Step, Provider } from './playbook.ts'
import { refuse, refuseUnlessAllowed } from './refuse.ts'
import type { RunOutcome, RunContext } from './run-context.ts'

/**
 * The main loop of the engine, which runs while the locks of all hosts are held. It checks the hosts, writes the
 * operation record, and resumes after the last stage that is already reached. In each stage, it plans a wave of
 * changes, applies it and reads the hosts again, until the steps need no more changes.
 *
 * - A stage is an intermediate state of the cluster, and its steps compute the changes that lead there.
 * - A wave is a batch of changes that are applied together.
 * - A reading is the output of the probes, the scripts that read a host.
 * - The operation record is the file that marks a command as unfinished.
 * - The provider has all knowledge of etcd: the probes, the checks and the desired state.
 * - `W` is the desired state, `S` the observed state, and `T` the target of a stage.
 */
export async function runLocked<W, S, T>(
  stages: readonly Stage<W, S, T>[],
  provider: Provider<W, S, T>,
  context: RunContext,
  { readings }: Locks,
): Promise<RunOutcome<S>> {
  /** Hosts that must be read again, as the last wave may have changed them. */
  const stale = new Set([...context.connections.keys()].filter((host) => !readings.has(host)))
  /**
   * The readings that include the facts for the quorum check. Readings for the occasion `'during changes'` are cheaper,
   * and lack them.
   */
  const readingsForQuorumCheck = new WeakSet(readings.values())
  /** Hosts on which an optional change has failed. */
  const optionalFailedHosts = new Set<string>()
  let waveNumber = 0

  await refresh('before changes')
  await provider.readMore?.(readings, context)
  refuse(context, provider.check(observed()))
  const desiredAtStart = await prepare()
  const { locatedRecord } = context
  const atStart = observed()
  if (locatedRecord !== undefined)
    await writeRecord(locatedRecord, context, (host, path) => provider.textOn?.(atStart, host, path))
  const resumeIndex = stageAt(stages, desiredAtStart, atStart)
  for (let index = resumeIndex; index < stages.length; index++) {
    const stage = stages[index] as Stage<W, S, T>
    const wasBegunEarlier = index === resumeIndex && stage.begun?.(desiredAtStart, observed()) === true
    const previous = stages[index - 1]
    // A stage may end with a pause, in which the user must act. If an earlier run has begun the next stage, that pause
    // is over.
    if (previous?.pause !== undefined && !wasBegunEarlier) {
      const userContinues = passesPause(previous, index === resumeIndex)
      // The command may do the user's work at the pause itself (`atPause`), and then decides whether to continue.
      if (!((await context.atPause?.(userContinues)) ?? userContinues)) return pausedAt(previous)
    }
    await runStage(stage)
  }
  for (const { optional } of stages) if (optional !== undefined) await tryOptional(optional)
  // The operation is finished, unless the user must still edit the inventory (`stays`).
  if (locatedRecord !== undefined && locatedRecord.stays !== true) await endRecord(locatedRecord, context)
  return { observed: observed() }

  async function runStage(stage: Stage<W, S, T>): Promise<void> {
    const { emit } = context
    const isIncomplete = (): boolean => stage.isComplete?.(desiredAtStart, observed()) === false
    // Some stages may fail without stopping the run, and are then incomplete. If such a stage has no change to try,
    // print nothing: its name describes its result, so the heading alone would read as a success.
    if (isIncomplete() && nextWave(activeSteps(stage), desiredAtStart, observed()).length === 0) return
    emit({ type: 'stage-begin', stage: stage.name })
    try {
      await applyWavesUntilDone(stage)
      emit({ type: 'stage-end', stage: stage.name, outcome: isIncomplete() ? 'failed' : 'reached' })
    } catch (error) {
      emit({ type: 'stage-end', stage: stage.name, outcome: 'failed' })
      throw error
    }
  }

  /** Runs the steps of an optional feature, such as backups, and turns their failures into warnings. */
  async function tryOptional({ steps, what, next }: NonNullable<Stage<W, S, T>['optional']>): Promise<void> {
    try {
      await applyWavesUntilDone({ ...stages.at(-1), name: what, steps, reached: () => true })
    } catch (error) {
      if (context.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
      for (const { host, message, answered } of error instanceof DeployErrors ? error.problems : [error]) {
        const cause = answered === undefined ? message : `${message} (${answered})`
        context.emit({ type: 'warning', host, message: `${what} may be missing or outdated: ${cause}`, next: [next] })
      }
    }
  }

  async function applyWavesUntilDone(stage: Stage<W, S, T>): Promise<void> {
    const attempts = new Map<string, number>()
    let waits = 0
    for (;;) {
      context.signal.throwIfAborted()
      const { wave, desired } = await plan(stage)
      if (wave.length === 0) {
        if (stage.waitUntilReached !== true || stage.reached(desired, observed())) return
        // Steps also return no change while no member is healthy, as in an election. So wait, and read the hosts again.
        if (++waits === maxWaits) throw notReached(stage.name)
        // An abort only ends the sleep here; the top of the loop throws it.
        await sleep(waitMs, undefined, { signal: context.signal }).catch(() => {})
        markStale()
        continue
      }
      // A change that takes a member down must pass the quorum check first.
      const down = wave.find((change) => change.takesDown !== undefined)
      if (down !== undefined && !(await isAllowed(down, desired))) continue
      await applyFrom(observed(), wave, { stage, desired, attempts, hasSkippedReading: false })
    }
  }

  /**
   * Applies the wave. If this wave and the predicted next one verify their own results and need no fresh readings, the
   * next one follows without reading the hosts in between.
   */
  async function applyFrom(state: S, wave: Wave<S>, run: StageRun<W, S, T>): Promise<void> {
    for (const change of wave) countAttempt(run.attempts, change)
    const predicted = wave.reduce((before, change) => change.predict(before), state)
    const next = nextWave(activeSteps(run.stage), run.desired, predicted)
    if (
      next.length > 0 &&
      [...wave, ...next].every((change) => change.testsItself === true && !needsFreshReadings(change))
    ) {
      await applyWave(wave, 'during changes', 'no host')
      context.signal.throwIfAborted()
      return applyFrom(predicted, next, { ...run, hasSkippedReading: true })
    }
    const stopFollows = next.some(({ takesDown }) => takesDown !== undefined)
    const reads = run.hasSkippedReading || next.length === 0 || stopFollows ? 'all hosts' : 'its hosts'
    await applyWave(wave, stopFollows ? 'before a stop' : 'during changes', reads)
  }

  /**
   * The steps without changes for hosts outside `--on`, and without optional changes for a host where one has failed.
   */
  function activeSteps({ steps }: Stage<W, S, T>): Step<W, S>[] {
    return narrow(steps, context.on).map((step) => ({
      ...step,
      next: (desiredState, state) =>
        step
          .next(desiredState, state)
          .filter(({ host, optional }) => optional === undefined || !optionalFailedHosts.has(host)),
    }))
  }

  /** Plans the next wave. If that takes a member down, all hosts are read again and the wave is planned again. */
  async function plan(stage: Stage<W, S, T>): Promise<{ wave: Wave<S>; desired: W }> {
    const checkAndPlan = async (): Promise<{ wave: Wave<S>; desired: W }> => {
      await provider.readMore?.(readings, context)
      // The steps ignore unreachable hosts, so without this check the run would succeed without them.
      refuse(context, provider.check(observed()))
      const prepared = await prepare(stage)
      const desired = stage.desired?.(prepared, observed()) ?? prepared
      return { desired, wave: nextWave(activeSteps(stage), desired, observed()) }
    }
    const planned = await checkAndPlan().catch(async (error: unknown) => {
      // The check may have failed on a stale reading, for example of a member that was about to write its first files.
      // Read those hosts again and retry once.
      if (!(error instanceof DeployError) || stale.size === 0) throw error
      await refresh()
      return checkAndPlan()
    })
    const needsFresh = planned.wave.some(needsFreshReadings)
    const isUnfitForQuorumCheck = (reading: HostReading | undefined): boolean =>
      reading?.kind !== 'read' ||
      !readingsForQuorumCheck.has(reading) ||
      Date.now() - reading.endedAtMs > maxReadingAgeMs
    if (needsFresh) markStale(isUnfitForQuorumCheck)
    // An ordinary wave may be planned from stale readings. An empty wave may not, as it would end the stage.
    if ((planned.wave.length > 0 && !needsFresh) || stale.size === 0) return planned
    await refresh(needsFresh ? 'before a stop' : 'during changes')
    const again = await checkAndPlan()
    // If the new readings show that a member must stop, plan again: they lack the facts for the quorum check.
    return !needsFresh && again.wave.some(needsFreshReadings) ? plan(stage) : again
  }

  /**
   * Runs the quorum check, and throws if the member must not go down. Returns false if the user had to allow downtime:
   * the hosts may have changed during the question, so the caller must plan the wave again.
   */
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

  /**
   * Applies one wave, and then probes the hosts that `reads` selects. Callers select all hosts before a member goes
   * down, and at the end of a stage.
   */
  async function applyWave(wave: Wave<S>, when: Occasion, reads: 'all hosts' | 'its hosts' | 'no host'): Promise<void> {
    const probes = (host: string): Probe[] => (reads === 'no host' ? [] : provider.probes(host, when))
    waveNumber++
    markStale()
    const hostsOutsideWave = [...context.connections.keys()].filter((name) => wave.every(({ host }) => host !== name))
    let otherReadings: Promise<Map<string, HostReading>> | undefined
    let unfinishedChanges = wave.length
    const emitAndTrack = trackingChangedHosts(wave)
    const emit: Emit = (event) => {
      emitAndTrack(event)
      // Start to read the other hosts as soon as the last change has succeeded, in parallel with the wave's own probes.
      if (event.type !== 'change-end' || event.outcome !== 'done' || --unfinishedChanges > 0) return
      if (reads !== 'all hosts' || hostsOutsideWave.length === 0) return
      // Read only the hosts outside the wave. The others are read by the command that changes them.
      otherReadings = observe({ ...context, probes }, hostsOutsideWave)
      // Avoid an unhandled rejection if the wave fails before this promise is awaited.
      otherReadings.catch(() => {})
    }
    const applied = await apply({ ...context, emit, probes }, wave, waveNumber)
    if (reads !== 'no host') storeReadings([...applied.readings, ...((await otherReadings) ?? [])], when)
    for (const { takesDown } of wave) if (takesDown !== undefined) context.restarted.add(takesDown)
    for (const { host } of applied.givenUp) optionalFailedHosts.add(host)
    const { failures } = applied
    if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
  }

  /** Counts a host as changed as soon as a change begins, as an interrupted change may have taken effect. */
  function trackingChangedHosts(wave: Wave<S>): Emit {
    const { emit, changed } = context
    const onlyWaiting = new Set(wave.filter(({ waits }) => waits === true).map(({ host, what }) => `${host}: ${what}`))
    return (event) => {
      if (event.type === 'change-begin' && !onlyWaiting.has(`${event.host}: ${event.what}`)) changed.add(event.host)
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
      storeReadings(await observe({ ...context, probes: (host) => provider.probes(host, when) }, [...stale]), when)
  }

  function storeReadings(fresh: Iterable<[string, HostReading]>, when: Occasion): void {
    for (const [host, reading] of fresh) {
      readings.set(host, reading)
      stale.delete(host)
      if (when !== 'during changes') readingsForQuorumCheck.add(reading)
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
  function passesPause(stage: Stage<W, S, T>, isCurrentPause: boolean): boolean {
    const { pauses, locatedRecord } = context
    if (pauses === 'all') return true
    // `told` lists the stages whose instructions were printed.
    return pauses === 'next' && isCurrentPause && locatedRecord?.operation.told.includes(stage.name) === true
  }

  /** The command prints the instructions for this pause. Then `recordPause` allows `--continue` to pass it. */
  function pausedAt({ name, pause = '' }: Stage<W, S, T>): RunOutcome<S> {
    context.emit({ type: 'pause', stage: name, message: pause })
    return { observed: observed(), pausedAt: { stage: name, message: pause } }
  }
}

interface StageRun<W, S, T> {
  stage: Stage<W, S, T>
  desired: W
  /** How often each change has been applied. */
  attempts: Map<string, number>
  /** An earlier wave has changed hosts without reading them. */
  hasSkippedReading: boolean
}

/** The quorum check accepts no older readings. So after a download or a question, the hosts are read again. */
const maxReadingAgeMs = 2000

/** Long enough for an election, which takes one or two seconds. */
const maxWaits = 10
const waitMs = 1000

function needsFreshReadings<S>({ takesDown, needsFreshReading }: Change<S>): boolean {
  return takesDown !== undefined || needsFreshReading === true
}

/** Stops the run if a change is needed a third time, as it evidently does not work. */
function countAttempt<S>(attempts: Map<string, number>, change: Change<S>): void {
  const key = `${change.host}: ${change.what}`
  const times = (attempts.get(key) ?? 0) + 1
  attempts.set(key, times)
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

/** The error for a stage that has found no healthy member to accept its change in time. */
function notReached(stage: string): DeployError {
  return new DeployError({
    message: `stage not reached: ${stage}`,
    tried: 'wait for a healthy member that accepts the change',
    answered: 'no healthy member has accepted it',
    next: [`find the cause and fix it: ${suggest`status`}`, 'run the same command again to resume'],
  })
}
