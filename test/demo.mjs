// `npm run demo`. The demo itself is in test/lab/demo.ts.
import { build, cloneProblem, install, runTypeScript } from './clone.mjs'
import { planEngine } from './lab/needs/plan-engine.mjs'
import { readMachine } from './lab/needs/read-machine.mjs'

const problem = cloneProblem() ?? engineProblem() ?? (install() && build() ? undefined : 'npm failed; see above')
if (problem !== undefined) console.error(problem)
process.exitCode = problem === undefined ? runTypeScript('test/lab/demo.ts') : 1

/** Also for `--down`: without access to the engine, the hosts would keep running unnoticed. */
function engineProblem() {
  if (process.argv.includes('--help')) return undefined
  const plan = planEngine(readMachine())
  return 'problem' in plan ? plan.problem : undefined
}
