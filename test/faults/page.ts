import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { machineLines } from '../gate/where-run.ts'
import { run } from '../lab/process.ts'
import { newestAvailableRelease } from '../lab/releases/prepare.ts'
import { readResults } from '../results/record.ts'
import { pageText } from './page-text.ts'
import type { Outcome } from './run-trials.ts'
import { trialId } from './trials.ts'

const root = join(import.meta.dirname, '../..')
const page = 'docs/faults.md'

export async function writePage(outcomes: readonly Outcome[]): Promise<void> {
  const about = [
    `etcd-deploy at ${commitsOf(outcomes)}`,
    `etcd ${(await newestAvailableRelease()).version}`,
    ...(await machineLines()),
  ]
  writeFileSync(join(root, page), pageText(outcomes, about))
  await run(join(root, 'node_modules/.bin/oxfmt'), [page], { cwd: root })
  console.log(`Written to ${page}`)
}

/** With `--resume`, some trials have passed on earlier commits. */
function commitsOf(outcomes: readonly Outcome[]): string {
  const results = readResults()
  const entries = outcomes.flatMap(({ trial }) => results[trialId(trial)] ?? [])
  const oldestFirst = entries.toSorted((a, b) => a.at.localeCompare(b.at))
  return [...Map.groupBy(oldestFirst, ({ commit }) => commit)]
    .map(([commit, commitResults]) => `\`${commit}\` (${commitResults.length} trials)`)
    .join(', ')
}
