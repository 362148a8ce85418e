import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { seededRandom } from '../instruments/seeded.ts'
import { disksMissing } from '../lab/disks.ts'
import { ensureEngine } from '../lab/engine.ts'
import { printError } from '../lab/print-error.ts'
import { LabError } from '../lab/process.ts'
import { prepareReleases } from '../lab/releases/prepare.ts'
import { startReleaseServer } from '../lab/releases/server.ts'
import { openRecorder } from '../results/recorder.ts'
import { allTests, walkTest } from '../results/required.ts'
import temporaryFolder from '../temporary-folder.ts'
import { hostChangeNames } from './host-changes.ts'
import { moves } from './moves.ts'
import { drawStep, tallyText, type Success } from './step.ts'
import { walk, type SavedWalk, type Walking } from './walk.ts'

const usage = `npm run test:life -- [--seed N] [--minutes M] [--steps N] [--tally FILE] [--keep-going] [--replay FILE]
Takes random steps through the life of a cluster, and checks the promises after each. Uses lab 1, or the one in LAB.
  --seed        selects the steps (default: 1); an odd one begins with a signer, an even one with the own CA
  --minutes     begin no step after this time (default: 60, or no limit with --steps)
  --steps       end after this number of steps
  --tally       count the successes in this file, which several walks can share; they prefer what it lacks
  --keep-going  after a failure, continue with a new cluster
  --replay      take the steps that a failure has saved; delete some to find the shortest case`

process.on('exit', temporaryFolder())
process.on('SIGINT', () => process.exit(130))
process.on('SIGTERM', () => process.exit(143))
process.exit(await main().catch((error: unknown) => printError(error, usage)))

async function main(): Promise<number> {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
  const { values } = parseArgs({
    options: { seed: text, minutes: text, steps: text, tally: text, replay: text, 'keep-going': flag, help: flag },
  })
  if (values.help) return (console.log(usage), 0)
  const saved = values.replay === undefined ? undefined : (JSON.parse(readFileSync(values.replay, 'utf8')) as SavedWalk)
  const seed = saved?.seed ?? countOf(values.seed, 1)
  const untilMs = Date.now() + countOf(values.minutes, saved || values.steps ? Infinity : 60) * 60_000
  const mostSteps = countOf(values.steps, saved?.steps.length ?? Infinity)
  const tally = values.tally ?? join(tmpdir(), 'tally')
  const missing = await disksMissing()
  if (missing !== undefined) throw new LabError(`the walk cuts the power of its hosts: ${missing}`)
  await Promise.all([ensureEngine(console.log), prepareReleases()])

  const recorder = saved ? undefined : await openRecorder(allTests())
  const random = seededRandom(seed)
  let steps = 0
  let failures = 0
  let hostChanges = 0
  const isOver = (): boolean => steps >= mostSteps || Date.now() > untilMs
  const walking: Walking = {
    seed,
    mirror: (await startReleaseServer()).mirror,
    next(model) {
      if (isOver()) return undefined
      steps++
      if (saved !== undefined) return saved.steps[steps - 1]
      const step = drawStep(moves, model, successesIn(tally), random)
      // The changes take turns, so that 50 steps have each of them. A paused operation would refuse some repairs.
      const hostChange = hostChangeNames[(seed + hostChanges) % hostChangeNames.length]
      if (hostChange === undefined || model.isPaused || steps % 2 === 0) return step
      hostChanges++
      return { ...step, hostChange }
    },
    onPassed: (successes) => appendFileSync(tally, `${JSON.stringify(successes)}\n`),
  }
  do {
    const failure = await walk(walking)
    if (failure !== undefined) console.log(`Failure ${++failures}. ${failure}`)
  } while (values['keep-going'] && !isOver())
  console.log(`\n${tallyText(moves, successesIn(tally))}\nSeed ${seed}: ${steps} steps, ${failures} failed`)
  if (failures > 0 || steps >= walkTest.steps)
    recorder?.save(walkTest.id, { outcome: failures > 0 ? 'failed' : 'passed', seconds: process.uptime() })
  return failures === 0 ? 0 : 1
}

/** The file has a line for each step that has passed. */
function successesIn(file: string): Success[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
  return lines.flatMap((line) => JSON.parse(line) as Success[])
}

function countOf(text: string | undefined, otherwise: number): number {
  if (text !== undefined && !/^\d+$/.test(text)) throw new LabError(`${text} is not a whole number\n${usage}`)
  return Number(text ?? otherwise)
}
