// `npm test`. The checks themselves are in test/gate/main.ts.
import { cloneProblem, install, runTypeScript } from './clone.mjs'

// If only the build fails, the type check explains more.
const problem = cloneProblem() ?? (install() ? undefined : 'npm ci failed')
if (problem !== undefined) {
  console.error(problem)
  console.log('0 passed, 1 failed')
}
process.exitCode = problem === undefined ? runTypeScript('test/gate/main.ts') : 1
