import { setImmediate } from 'node:timers/promises'

import { answerOf } from './answer.ts'
import { readController, withController } from './controller.ts'
import { harmsOf } from './harms.ts'
import { strike, type Fault } from './model/faults.ts'
import { machineOf, type World } from './model/world.ts'
import { enter, passTime, runIn, type Observer, type Run } from './run-command.ts'
import type { Setting } from './scenarios.ts'
import { decide, localRecord } from './user.ts'

// A second event happens while a command runs: `recover +12 EVENT` is at its twelfth moment. A moment is its open
// question, or the instant before it takes a lock or runs a script. The command stands still until the event is over.
//   kill node2, boot node2    a fault
//   terminal says yes         the same command runs in the same directory, and its question gets this answer
//   controller says no        likewise, in a copy of the directory from before the first run
//   waiting terminal says no  that run was started first, and has waited at its question until now

export interface Moment {
  /** What the command is about to do. */
  before: string
  world: World
}

export interface Overlap {
  world: World
  first: Run
  second: Run | undefined
  /** What must not have happened. */
  harms: string[]
}

export function hasSecondEvent(step: string): boolean {
  return / \+\d+ /.test(step)
}

/** Takes such a step. `options` are added to the command, and `onMoment` gets each moment up to that of the event. */
export async function runWithEvent(
  setting: Setting,
  before: World,
  step: string,
  options: readonly string[],
  onMoment?: (moment: Moment) => void,
): Promise<Overlap> {
  const [command = '', number, event = ''] = step.split(/ \+(\d+) /)
  const world = enter(decide(before, command))
  const run = (observer: Observer): Promise<Run> =>
    runIn(world, [...command.split(' '), ...options], { harmIn: harmsOf(setting, world, command), ...observer })
  const other = event.includes(' says ') ? await otherRun(world, event, run) : undefined
  let count = 0
  let wasRecorded = false
  let pause: Promise<void> | undefined
  const happen = async (): Promise<void> => {
    await untilIdle()
    wasRecorded =
      world.etcd.id !== before.etcd.id || localRecord({ ...world, controller: readController() }) !== undefined
    if (other !== undefined) return other.finish()
    const [fault, node = ''] = event.split(' ') as [Fault, string?]
    // The inventory may have lost the node by now.
    const machine = world.machines[before.machines.findIndex((each) => each === machineOf(before, node))]
    if (machine === undefined) throw new Error(`there is no host of ${node}`)
    strike(world, fault, machine)
  }
  const turn = (moment?: string): Promise<void> | undefined => {
    if (moment === undefined || pause !== undefined) return pause
    onMoment?.({ before: moment, world })
    if (++count === Number(number)) pause = happen()
    return pause
  }
  const answer = async (): Promise<boolean> => {
    await turn('the answer')
    return true
  }
  const first = await run({ turn, answer })
  await (pause ?? happen())
  const second = other?.result()
  // The user goes on where the present cluster was formed.
  const isSeconds = second?.run.exitCode === 0 && second.clusterId === world.etcd.id && event.includes('controller')
  world.controller = isSeconds ? second.controller : readController()
  const harms = [
    ...first.harms,
    ...(second?.run.harms.map((harm) => `in the second run ${harm}`) ?? []),
    ...(second === undefined ? [] : harmsBetween(first, second.run)),
    ...(event.startsWith('boot') && !wasRecorded ? harmsOfReturn(before, first) : []),
  ]
  return { world, first, second: second?.run, harms }
}

interface Ended {
  run: Run
  /** Its directory and the cluster, when it ended. */
  controller: World['controller']
  clusterId: string
}

/** Returns the second run. If it is a waiting one, its question is open by then. */
async function otherRun(
  world: World,
  event: string,
  run: (observer: Observer) => Promise<Run>,
): Promise<{ finish(): Promise<void>; result(): Ended | undefined }> {
  let { controller } = world
  /** Both runs use one path, so another controller's files are there only during its turns. */
  const takeTurn = (work: () => Promise<unknown>): Promise<void> => {
    const turn = async (): Promise<void> => {
      passTime(1000)
      await work()
      await untilIdle()
      controller = readController()
    }
    return event.includes('controller') ? withController(controller, turn) : turn()
  }
  const asked = Promise.withResolvers<void>()
  const resumed = Promise.withResolvers<void>()
  let pause: Promise<void> | undefined
  const answer = async (): Promise<boolean> => {
    asked.resolve()
    await (pause = resumed.promise)
    return event.endsWith('yes')
  }
  let running: Promise<Run> | undefined
  const start = (): Promise<Run> => (running ??= run({ turn: () => pause, answer }))
  if (event.startsWith('waiting')) await takeTurn(() => Promise.race([asked.promise, start()]))
  passTime(60_000)
  let ended: Ended | undefined
  return {
    finish: async () => {
      await takeTurn(() => (resumed.resolve(), start()))
      ended = { run: await start(), controller, clusterId: world.etcd.id }
    },
    result: () => ended,
  }
}

/** Lets a run finish its work on files, so that it does nothing during the turn of another. */
async function untilIdle(): Promise<void> {
  do await setImmediate()
  while (process.getActiveResourcesInfo().some((resource) => /^(FSReq|CloseReq)/.test(resource)))
}

/** Only a second run that succeeds may keep the first from succeeding, which must then refuse. */
function harmsBetween(first: Run, second: Run): string[] {
  if (first.exitCode === 0 || (second.exitCode === 0 && first.exitCode === 3)) return []
  const { message } = answerOf(first.exitCode, first.output)
  return [`exits with ${first.exitCode} because of a second run that exits with ${second.exitCode}: ${message}`]
}

/** A host that returns before the record is written may have the newest data, and may give the cluster its quorum back. */
function harmsOfReturn(before: World, { exitCode, output, world }: Run): string[] {
  const { message } = answerOf(exitCode, output)
  if (exitCode === 0) return ['gives up a host that has returned before the record was written']
  if (exitCode !== 3) return [`does not refuse, although a host has returned before the record was written: ${message}`]
  const isStopped = before.machines.some(({ process }, index) => process && !world.machines[index]?.process)
  const hasData = world.machines.some(({ files }) => files.keys().some((path) => path.includes('/member.upload/')))
  return [
    ...(isStopped ? ['leaves a survivor stopped, although a host has returned'] : []),
    ...(hasData ? ['leaves its prepared data, although a host has returned'] : []),
  ]
}
