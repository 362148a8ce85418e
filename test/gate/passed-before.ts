import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { cache } from '../lab/folders.ts'
import { commitNow } from './where-run.ts'

export interface PassedBefore<Result> {
  get(name: string): Result | undefined
  add(name: string, result: Result): void
}

interface Run {
  resumes: boolean
  /** Unless it resumes, a run of a part leaves the list alone. So a mend can be tried in between. */
  isPart: boolean
  folder?: string
}

/** Lists what has passed in a run of hours, so that `--resume` can continue it, also after a mend. */
export async function passedBefore<Result>(
  kind: string,
  { resumes, isPart, folder = join(cache, 'passed') }: Run,
): Promise<PassedBefore<Result>> {
  if (isPart && !resumes) return { get: () => undefined, add: () => {} }
  const file = join(folder, `${kind}.jsonl`)
  mkdirSync(folder, { recursive: true })
  if (!resumes) rmSync(file, { force: true })
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
  const entries = lines.map((line) => JSON.parse(line) as { name: string; commit: string; result: Result })
  for (const [earlier, { length }] of Map.groupBy(entries, (entry) => entry.commit))
    console.log(`resuming after ${length} that have passed with commit ${earlier}`)
  const commit = await commitNow()
  return {
    get: (name) => entries.find((entry) => entry.name === name)?.result,
    add: (name, result) => appendFileSync(file, `${JSON.stringify({ name, commit, result })}\n`),
  }
}
