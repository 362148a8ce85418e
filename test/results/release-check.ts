// `npm run release:check`
import { sourceHash } from '../gate/where-run.ts'
import { readResults } from './record.ts'
import { requiredTests } from './required.ts'
import { releaseBlockers, standingLine } from './standing.ts'

const [required, results, source] = [requiredTests(), readResults(), sourceHash()]
const blockers = releaseBlockers(required, results, source)
const verdict = blockers.length === 0 ? 'This source may be released.' : 'This source may not be released.'
console.log([...blockers, standingLine(Object.values(required).flat(), results, source), verdict].join('\n'))
process.exitCode = blockers.length === 0 ? 0 : 1
