import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import type { ClusterStatus } from '#features/status/model.ts'
import { copyFolder } from '../integration/support/site.ts'
import { cache } from '../lab/folders.ts'
import { onHost } from '../lab/lab.ts'
import { mustRun } from '../lab/process.ts'
import { lineOf } from './advice.ts'
import { decisionProblems, hostProblems, logProblems, openings } from './checks.ts'
import { backupProblems } from './copies.ts'
import { changeHost, clientUnitProblems } from './host-changes.ts'
import { failIfAny, membersOf, type Model } from './model.ts'
import { moves } from './moves.ts'
import { stepText, type Step, type Success } from './step.ts'
import { Turn } from './turn.ts'
import { memberHosts, newWorld, type World } from './world.ts'

/** The contents of `steps.json`. */
export interface SavedWalk {
  seed: number
  steps: Step[]
}

export interface Walking {
  seed: number
  /** The server with the releases of etcd. */
  mirror: string
  /** Returns undefined at the end of the walk. */
  next(model: Model): Step | undefined
  onPassed(successes: Success[]): void
}

/** Forms a cluster, and takes steps until one fails. Returns the description of that failure. */
export async function walk({ seed, mirror, next, onPassed }: Walking): Promise<string | undefined> {
  mkdirSync(join(cache, 'life'), { recursive: true })
  const folder = mkdtempSync(join(cache, 'life', `seed-${seed}-`))
  const world = await newWorld(seed, folder, mirror)
  const steps: Step[] = []
  console.log(`A new cluster, with its logs in ${folder}`)
  await formCluster(world)
  try {
    for (let step = next(world.model); step !== undefined; step = next(world.model)) {
      steps.push(step)
      writeFileSync(join(folder, 'steps.json'), JSON.stringify({ seed, steps } satisfies SavedWalk, undefined, 2))
      console.log(`${new Date().toISOString().slice(11, 19)} step ${steps.length}: ${stepText(step)}`)
      onPassed(await takeStep(new Turn(world, step, steps.length)))
    }
  } catch (error) {
    await saveEvidence(world)
    const replay = `npm run test:life -- --replay ${join(folder, 'steps.json')}`
    return `Step ${steps.length} has failed: ${(error as Error).stack}\nTo replay it: ${replay}`
  } finally {
    await world.clients.end()
  }
  for (const name of readdirSync(folder))
    if (!/^step.*\.(log|json)$/.test(name)) rmSync(join(folder, name), { recursive: true })
  return undefined
}

async function formCluster(world: World): Promise<void> {
  const turn = new Turn(world, { move: 'the first day', by: 'ana', colleague: 'nightly', pick: 0 }, 0)
  await turn.reach(['up'])
  await turn.reach(['backup', 'now', '--on', 'node1'])
  for (const name of ['ben', 'nightly'] as const) copyFolder(turn.controller.folder, world.controllers[name].folder)
  await remember(turn)
}

async function takeStep(turn: Turn): Promise<Success[]> {
  const { world, model, step } = turn
  const move = moves.find(({ name }) => name === step.move)
  if (move === undefined || move.when?.(model) === false) throw new Error(`this move is not possible: ${step.move}`)
  const beganMs = Date.now()
  await world.clients.begin(turn.number)
  if (step.hostChange !== undefined) await changeHost(new Turn(world, withoutFault(step), turn.number), step.hostChange)
  if (step.setback !== undefined) turn.controller.setBack(step.setback, turn.pick(world.earlier))
  await move.play(turn)
  const status = await settle(turn)
  const hitsMembers = turn.wasHit && !['kill', 'Ctrl-C', 'ssh reset'].includes(step.fault?.name ?? '')
  failIfAny(await world.clients.problems(turn.restore, move.isOutage ?? hitsMembers))
  const problems = await Promise.all([
    openings(world),
    decisionProblems(world, status),
    world.clients.head().then((head) => backupProblems(world, head)),
    logProblems(world),
    clientUnitProblems(world, hitsMembers),
    ...membersOf(model).map((host) => hostProblems(world, host, beganMs)),
  ])
  failIfAny(problems.flat())
  await remember(turn)
  return turn.successes.filter(({ command }) => command in move.commands)
}

function withoutFault({ fault: _, ...step }: Step): Step {
  return step
}

/** Follows the advice of `status` until it finds nothing that the administrators have not chosen. */
async function settle(turn: Turn): Promise<ClusterStatus> {
  const { model } = turn
  turn.getSecrets()
  const status = lineOf<ClusterStatus>(await turn.reach(['status']), 'status')
  if (status === undefined) throw new Error('status has printed no result')
  // The advice for another command may have finished the rotation, and a restore may turn authentication on.
  model.isPaused &&= status.operation !== null
  model.isAuthOn ||= turn.restore !== undefined && status.warnings.every(({ code }) => code !== 'auth-off')
  return status
}

/** Keeps a copy of the controller, to which a later step can set one back. */
async function remember({ world, model, controller, number }: Turn): Promise<void> {
  const folder = join(world.folder, `controller-${number}`)
  mkdirSync(folder)
  const copy = 'tar -cC "$1" --exclude=snapshots . | tar -xpC "$2"'
  await mustRun('sh', ['-c', copy, 'sh', controller.folder, folder])
  world.earlier.push({ folder, inventory: model.inventory, secrets: { ...model.secrets } })
}

async function saveEvidence({ folder, controllers }: World): Promise<void> {
  for (const each of Object.values(controllers)) copyFolder(each.folder, join(folder, each.name))
  for (const host of memberHosts)
    writeFileSync(join(folder, `${host}.log`), (await onHost(host, "journalctl -n 2000 -u 'etcd*'")).stdout)
}
