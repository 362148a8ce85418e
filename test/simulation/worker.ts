// Explores the scenarios that main.ts sends, or replays a trace. Each worker is a process, as commands use its directory.
import type { Result } from './explore.ts'
import { isolate } from './isolate.ts'
import type { Scope } from './starts.ts'

export type Job = { scenario: string; scope: Scope } | { scenario: string; trace: string[]; asJson: boolean }

export type Reply = (Result & { seconds: number }) | { error: string }

isolate()

// A command takes signals as its own interruption, and the exploration would continue.
process.on('disconnect', () => process.exit())
process.on('message', (job: Job) => {
  work(job).then(
    (reply) => process.send?.(reply),
    (error: Error) => process.send?.({ error: error.message } satisfies Reply),
  )
})

async function work(job: Job): Promise<Reply> {
  const { scenarios } = await import('./scenarios.ts')
  const { setUp } = await import('./steps.ts')
  const { startsOf } = await import('./starts.ts')
  const { Exploration } = await import('./explore.ts')
  const scenario = scenarios[job.scenario]
  if (scenario === undefined) return { error: `the scenarios are ${Object.keys(scenarios).join(', ')}` }
  const began = process.cpuUsage()
  const setting = await setUp(scenario)
  if ('trace' in job) {
    const { answersOf, replay } = await import('./replay.ts')
    if (job.asJson) console.log(JSON.stringify(await answersOf(setting, job.trace)))
    else await replay(setting, job.trace)
    return { starts: 0, commands: 0, findings: [], seconds: 0 }
  }
  const { end, starts } = await startsOf(setting, job.scope)
  const result = await new Exploration(setting, end).run(starts, { sample: 0, usual: 1, wide: 3 }[job.scope.kind])
  const { user, system } = process.cpuUsage(began)
  return { ...result, seconds: (user + system) / 1e6 }
}
