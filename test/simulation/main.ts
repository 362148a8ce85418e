import { fork } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'

import type { Measured } from '../results/record.ts'
import { openRecorder } from '../results/recorder.ts'
import { parseShard } from '../results/shards.ts'
import { excuseFor } from './excuses.ts'
import { scenarios } from './scenarios.ts'
import type { Job, Reply } from './worker.ts'

const usage = `npm run test:simulation -- [SCENARIO…] [OPTION…]
  --sample         follows only the first advice, from a few states of each scenario; SEED=N chooses others
  --wide           tries each fault on each node at each cut, and more alternatives; much slower
  --replay TRACE   prints the output of the commands of one trace; with --json, their exit codes and advice
  --shard I/N      only this share of the scenarios
  --workers N      the number of processes
scenarios: ${Object.keys(scenarios).join(', ')}`

const { values, positionals } = parseArgs({
  options: {
    sample: { type: 'boolean' },
    wide: { type: 'boolean' },
    json: { type: 'boolean' },
    replay: { type: 'string' },
    shard: { type: 'string', default: '1/1' },
    workers: { type: 'string', default: String(Math.min(4, availableParallelism())) },
    help: { type: 'boolean' },
  },
  allowPositionals: true,
})
const isMisused =
  positionals.some((name) => !(name in scenarios)) || (values.replay !== undefined && positionals.length !== 1)
if (values.help || isMisused) {
  console.log(usage)
  process.exit(isMisused ? 2 : 0)
}

const shard = parseShard(values.shard)
const names = positionals.length > 0 ? positionals : Object.keys(scenarios)
const shardScenarios = names.filter((_, index) => index % shard.of === shard.number - 1)
const jobs = shardScenarios.map((scenario): Job => {
  if (values.replay !== undefined) return { scenario, trace: values.replay.split(/; */), asJson: values.json === true }
  if (values.sample) return { scenario, scope: { kind: 'sample', seed: Number(process.env['SEED'] ?? 1) } }
  return { scenario, scope: { kind: values.wide ? 'wide' : 'usual' } }
})
const save = values.wide && !values.sample && values.replay === undefined ? await wideRecorder() : undefined
await Promise.all(Array.from({ length: Math.min(jobs.length, Number(values.workers)) }, work))

/** The list of all tests takes seconds to load, so only `--wide` does. */
async function wideRecorder(): Promise<(scenario: string, measured: Measured) => void> {
  const { allTests, wideId } = await import('../results/required.ts')
  const recorder = await openRecorder(allTests())
  return (scenario, measured) => recorder.save(wideId(scenario), measured)
}

async function work(): Promise<void> {
  const worker = fork(new URL('worker.ts', import.meta.url), { execArgv: ['--min-semi-space-size=64'] })
  const died = once(worker, 'exit').then((): [Reply] => [{ error: 'the worker has ended' }])
  for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
    worker.send(job)
    const [reply] = (await Promise.race([once(worker, 'message'), died])) as [Reply]
    if (!('trace' in job) || 'error' in reply) print(job.scenario, reply)
    if (!worker.connected) return
  }
  worker.disconnect()
}

function print(scenario: string, reply: Reply): void {
  if ('error' in reply) {
    process.exitCode = 1
    save?.(scenario, { outcome: 'failed', seconds: 0 })
    return console.log(`✗ ${scenario}: ${reply.error}`)
  }
  const { starts, commands, seconds, findings } = reply
  const open = findings.filter((finding) => excuseFor(scenario, finding) === undefined)
  save?.(scenario, { outcome: open.length > 0 ? 'failed' : 'passed', seconds })
  const excused = findings.length > open.length ? `, ${findings.length - open.length} excused` : ''
  console.log(
    `${open.length > 0 ? '✗' : '✓'} ${scenario}: ${starts} states, ${commands} commands, ${seconds.toFixed(0)} s${excused}`,
  )
  for (const { check, message, trace, count } of open) {
    process.exitCode = 1
    console.log(
      `  ${check} (${count}×): ${message}\n    npm run -s test:simulation -- ${scenario} --replay '${trace.join('; ')}'`,
    )
  }
}
