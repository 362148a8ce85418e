// `npm run release:check`
import { sourceChangesSince, sourceHash } from '../gate/where-run.ts'
import { readResults } from './record.ts'
import { requiredTests } from './required.ts'
import { olderPasses, releaseBlockers, standingLine } from './standing.ts'

const required = requiredTests()
const results = readResults()
const source = sourceHash()
const all = Object.values(required).flat()
for (const [commit, tests] of olderPasses(all, results, source)) {
  console.log(
    `Passed on ${commit}: ${tests.map(({ id }) => id).join(', ')}\nRepeat those that a later fix can concern:`,
  )
  for (const change of await sourceChangesSince(commit)) console.log(`  ${change}`)
}
const blockers = releaseBlockers(required, results, source)
const verdict = blockers.length === 0 ? 'This source may be released.' : 'This source may not be released.'
console.log([...blockers, standingLine(all, results, source), verdict].join('\n'))
process.exitCode = blockers.length === 0 ? 0 : 1
