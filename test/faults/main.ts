import { parseArgs } from 'node:util'

import manifest from '../../package.json' with { type: 'json' }
import { labNumbers } from '../gate/lab.ts'
import { disksMissing } from '../lab/disks.ts'
import { printError } from '../lab/print-error.ts'
import { LabError } from '../lab/process.ts'
import { prepareReleases } from '../lab/releases/prepare.ts'
import { byPriority } from '../results/priority.ts'
import { committedResults, readResults } from '../results/record.ts'
import { openRecorder } from '../results/recorder.ts'
import { allTests } from '../results/required.ts'
import { inShard, parseShard, type Shard } from '../results/shards.ts'
import temporaryFolder from '../temporary-folder.ts'
import { FaultLab } from './fault-lab.ts'
import { cutsPower, faultNames, type FaultName } from './faults.ts'
import { nameOf, type Operation } from './operation.ts'
import { operations } from './operations.ts'
import { writePage } from './page.ts'
import { runRelease } from './release.ts'
import { runTrials, summaryText, type Outcome, type Running } from './run-trials.ts'
import { releaseTrialId, trialId, usualTrials, type Trial } from './trials.ts'

const usage = `npm run test:faults -- [--operation NAME]… [--fault NAME]… [--event N] [--once] [--minutes N] [--resume] [--shard I/N] [--release]
Kills every operation at each of its changes, tries the other faults on a few operations, and writes docs/faults.md.
Uses labs 1 and 2, or the one in LAB. Saves each result in test/results/latest.jsonl. A run of a part does not write the page.
  --operation  ${operations.map(nameOf).join(', ')}
               (a command selects all its variants, unless it is the name of an operation)
  --fault      ${faultNames.join(', ')}
  --event      a single fault at this event (the first is 1)
  --once       do not repeat a trial that fails
  --minutes    take failures and the oldest passes first, and start no trial after this time; those that are left count as failed
  --resume     leave out the trials that have passed with this version
  --shard      only this share of the trials
  --release    one more fault on each operation, which the version in package.json chooses`

process.on('exit', temporaryFolder())
process.on('SIGINT', () => process.exit(130))
process.on('SIGTERM', () => process.exit(143))

const labs = labNumbers.map((number) => new FaultLab(String(number)))
try {
  await main()
} catch (error) {
  process.exitCode = printError(error, usage)
} finally {
  for (const lab of labs) lab.end()
}

async function main(): Promise<void> {
  const text = { type: 'string' } as const
  const list = { type: 'string', multiple: true } as const
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({
    options: {
      operation: list,
      fault: list,
      event: text,
      minutes: text,
      shard: text,
      once: flag,
      resume: flag,
      release: flag,
      help: flag,
    },
  })
  if (values.help) return console.log(usage)
  const named = values.operation?.flatMap(operationsOf) ?? operations
  const faults = values.fault?.map(faultNamed) ?? faultNames
  const event = values.event === undefined ? undefined : numberOf('event', values.event)
  const minutes = values.minutes === undefined ? Infinity : numberOf('minutes', values.minutes)
  const shard = values.shard === undefined ? undefined : parseShard(values.shard)
  const isPart = (values.operation ?? values.fault ?? event ?? shard) !== undefined
  const isWanted = (trial: Trial): boolean => faults.includes(trial.fault)
  const trials =
    event === undefined
      ? partOf(named, faults, values.operation !== undefined && values.fault !== undefined)
      : named.flatMap((each) => faults.map((fault) => ({ operation: nameOf(each), fault, event })))

  const startedMs = Date.now()
  const recorder = await openRecorder(allTests())
  const idOf = values.release ? releaseTrialId : trialId
  const noDisks = !values.release && trials.some(({ fault }) => cutsPower(fault)) ? await disksMissing() : undefined
  if (noDisks !== undefined) throw new LabError(`the power cannot be cut: ${noDisks}\nchoose other faults with --fault`)
  await prepareReleases(console.log)
  // One after the other, because the first one may build the image.
  for (const lab of labs) await lab.start()
  const untilMs = startedMs + minutes * 60_000
  const running: Running = {
    labs,
    untilMs,
    passOf: (trial) => (values.resume ? recorder.passOf(idOf(trial)) : undefined),
    save: (trial, measured) => recorder.save(idOf(trial), measured),
    repeats: !values.once,
    isVerbose: isPart,
    mustHit: true,
    say: console.log,
  }
  let outcomes: Outcome[]
  if (values.release) {
    const counting = named.map((each): Trial => ({ operation: nameOf(each), fault: 'none' }))
    const chosen = trialsToRun(counting, idOf, { shard, minutes }).map(({ operation }) => operation)
    outcomes = await runRelease({ seed: manifest.version, operations: chosen, isWanted }, running)
  } else {
    outcomes = await runTrials(trialsToRun(trials, idOf, { shard, minutes }), running)
    if (!isPart) await writePage(outcomes)
  }
  console.log(`${summaryText(outcomes)}\n${recorder.standing()}`)
  process.exitCode = outcomes.some(({ failure }) => failure !== undefined) ? 1 : 0
}

/** Without a time limit the trials keep their order, in which the labs move to loop devices only once. */
function trialsToRun(
  trials: readonly Trial[],
  idOf: (trial: Trial) => string,
  { shard, minutes }: { shard: Shard | undefined; minutes: number },
): Trial[] {
  const all = trials.map((trial) => ({ id: idOf(trial), trial }))
  const results = readResults()
  const shardTrials = shard === undefined ? all : inShard(all, committedResults(), shard)
  const ordered = minutes === Infinity ? shardTrials : byPriority(shardTrials, results)
  return ordered.map(({ trial }) => trial)
}

/** `isAsked`: a fault that usually does not hit one of these operations hits it at an early event. */
function partOf(named: readonly Operation[], faults: readonly FaultName[], isAsked: boolean): Trial[] {
  const usual = usualTrials(named).filter(({ fault }) => faults.includes(fault))
  if (!isAsked) return usual
  return named.map(nameOf).flatMap((operation) =>
    faults.map((fault) => {
      const assigned = usual.find((trial) => trial.operation === operation && trial.fault === fault)
      return assigned ?? { operation, fault, ...(fault !== 'none' && { event: 3 }) }
    }),
  )
}

function operationsOf(name: string): Operation[] {
  const exact = operations.filter((each) => nameOf(each) === name)
  const named = exact.length > 0 ? exact : operations.filter(({ command }) => command === name)
  if (named.length === 0) throw new LabError(`--operation ${name}: unknown operation\n${usage}`)
  return named
}

function faultNamed(name: string): FaultName {
  const fault = (['none', ...faultNames] as const).find((each) => each === name)
  if (fault === undefined) throw new LabError(`--fault ${name}: unknown fault\n${usage}`)
  return fault
}

function numberOf(option: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new LabError(`--${option} ${text}: must be a number from 1\n${usage}`)
  return Number(text)
}
