// `npm run demo`. The demo itself is in test/lab/demo.ts.
import { build, cloneProblem, install, runTypeScript } from './clone.mjs'
import { planEngine } from './lab/needs/plan-engine.mjs'
import { readMachine } from './lab/needs/read-machine.mjs'

const problem = cloneProblem() ?? engineProblem() ?? (install() && build() ? undefined : 'npm failed; see above')
if (problem !== undefined) console.error(problem)
process.exitCode = problem === undefined ? runTypeScript('test/lab/demo.ts') : 1

function engineProblem() {
  if (process.argv.some((argument) => ['--down', '--help'].includes(argument))) return undefined
  const plan = planEngine(readMachine())
  return 'problem' in plan ? plan.problem : undefined
}
