import { spawnSync } from 'node:child_process'
import { parseArgs } from 'node:util'

import { defaultSuite, type Suite } from '../lab/suites.ts'
import { runLabFiles } from './lab-files.ts'
import { bringUpLab, startLabs } from './lab.ts'
import { inOrder, recentlyChanged, turnOfCommit } from './order.ts'
import { passedBefore } from './passed-before.ts'
import type { FileResult } from './reporter.ts'
import { shellScripts } from './shell-scripts.ts'
import { shellcheck } from './shellcheck.ts'
import { npmScript, stage, total, type Counts } from './stage.ts'
import { summaryText, type Summary } from './summary.ts'
import { everyRun, fullFiles, otherSuites, releaseFiles } from './tiers.ts'
import { runUnitFiles } from './unit-files.ts'
import { runProject } from './vitest.ts'
import { isPackaged } from './where-run.ts'

// Words limit the integration tests to files with one of them in the path: `npm run test:full -- backups`.
const { values, positionals: words } = parseArgs({
  options: {
    full: { type: 'boolean', default: false },
    release: { type: 'boolean', default: false },
    // Leaves out what `npm test` has just done.
    rest: { type: 'boolean', default: false },
    // Leaves out the integration tests that have passed since the last run without this flag began.
    resume: { type: 'boolean', default: false },
    // Does not repeat a file that fails.
    once: { type: 'boolean', default: false },
    // Ends the integration tests after this time.
    minutes: { type: 'string' },
  },
  allowPositionals: true,
})
const untilMs = values.minutes === undefined ? undefined : Date.now() + Number(values.minutes) * 60_000
const ci = !['', '0', 'false', undefined].includes(process.env['CI'])
const bin = new URL('../../node_modules/.bin', import.meta.url).pathname
process.env['PATH'] = `${bin}:${process.env['PATH']}`
process.chdir(new URL('../..', import.meta.url).pathname)

const summary: Summary = { stages: [], skipped: [], results: [], unstable: [], notRun: [] }

const passed = await passedBefore<FileResult>(values.release ? 'release' : 'full', {
  resumes: values.resume,
  isPart: words.length > 0 || !(values.full || values.release),
})
// This clears the fault trials of an earlier run, in case this one is interrupted before them.
if (values.release && !values.resume) await passedBefore('release-faults', { resumes: false, isPart: words.length > 0 })
const isWhole = !values.release && !values.rest
if (isWhole) await staticChecks()
if (!values.rest) await check('build', () => npmScript('build'))
// Some unit tests compare with the releases of etcd that the lab prepares, so it starts before them.
const hasLab = isGreen() && (await check('lab', startLab)).passed > 0
if (isWhole) await check('unit tests', unitTests)
if (!isGreen()) summary.skipped.push('integration tests: fix the failures above first')
else if (hasLab) await (values.release ? releaseTests() : integrationTests())
console.log(`\n${summaryText(summary)}`)
process.exitCode = isGreen() ? 0 : 1

function isGreen(): boolean {
  return total(summary.stages).failed === 0
}

async function staticChecks(): Promise<void> {
  // shellcheck takes as long as all the others, and uses one processor.
  const shell = checkShell()
  shell.catch(() => {})
  await check('type check', () => npmScript('typecheck'))
  await check('lint', () => npmScript('lint'))
  await check('format', () => npmScript('format:check'))
  await check('unused code', () => npmScript('unused'))
  await check('shell scripts', () => shell)
}

async function unitTests(): Promise<Counts> {
  const { results, unstable } = await runUnitFiles((files) => runProject('unit', { files }), values.once)
  summary.results.push(...results)
  summary.unstable.push(...unstable)
  return total(results)
}

async function integrationTests(): Promise<void> {
  const rest = fullFiles().filter((file) => !everyRun.includes(file))
  const files = [
    ...(values.rest ? [] : everyRun),
    ...(values.full ? inOrder(rest, await recentlyChanged(), await turnOfCommit()) : []),
  ]
  await check('integration tests', () => labFiles(files))
}

async function releaseTests(): Promise<void> {
  const needsPackages = chosen(releaseFiles()).some((file) => file.includes('/packaging/'))
  if (needsPackages && !(await isPackaged())) await check('packages', () => npmScript('package'))
  await check('further cases', () => labFiles(releaseFiles(), defaultSuite, { RELEASE: '1' }))
  for (const [suite, files] of Object.entries(otherSuites))
    await check(`hosts of ${suite}`, () => labFiles(files, suite as Suite))
  await startLabs(defaultSuite)
  if (words.length === 0 && untilMs === undefined) await check('further faults', furtherFaults)
}

async function furtherFaults(): Promise<Counts> {
  const args = ['test/faults/main.ts', '--release', ...(values.resume ? ['--resume'] : [])]
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  return { passed: status === 0 ? 1 : 0, failed: status === 0 ? 0 : 1, skipped: 0 }
}

async function labFiles(files: readonly string[], suite: Suite = defaultSuite, env = {}): Promise<Counts> {
  const earlier = chosen(files).flatMap((file) => passed.get(`${suite} ${file}`) ?? [])
  const open = chosen(files).filter((file) => passed.get(`${suite} ${file}`) === undefined)
  if (suite !== defaultSuite && open.length > 0) await startLabs(suite)
  const onPassed = (result: FileResult): void => passed.add(`${suite} ${result.file}`, result)
  const { results, unstable, notRun } = await runLabFiles(open, { env, onPassed, untilMs, once: values.once })
  summary.results.push(...earlier, ...results)
  summary.unstable.push(...unstable)
  summary.notRun.push(...notRun)
  return total([...earlier, ...results])
}

function chosen(files: readonly string[]): string[] {
  return files.filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
}

async function checkShell(): Promise<Counts> {
  const ended = await shellcheck(await shellScripts())
  if ('reason' in ended) return { passed: 0, ...missing([`shellcheck: ${ended.reason}`]) }
  if (ended.code !== 0) console.log(`${ended.stdout}${ended.stderr}`.trimEnd())
  return { passed: ended.code === 0 ? 1 : 0, failed: ended.code === 0 ? 0 : 1, skipped: 0 }
}

async function startLab(): Promise<Counts> {
  const brought = await bringUpLab(console.log)
  if ('why' in brought) return { passed: 0, ...missing([`lab, integration tests: ${brought.why}`]) }
  return { passed: 1, ...missing(brought.skipped.map(({ version, reason }) => `etcd ${version}: ${reason}`)) }
}

/** What this machine lacks is a failure in CI, and is listed as skipped elsewhere. */
function missing(reasons: readonly string[]): Omit<Counts, 'passed'> {
  summary.skipped.push(...reasons)
  return { failed: ci ? reasons.length : 0, skipped: ci ? 0 : reasons.length }
}

async function check(name: string, work: () => Promise<Counts>): Promise<Counts> {
  const ended = await stage(name, () =>
    work().catch((error: Error) => {
      console.log(error.stack)
      return { passed: 0, failed: 1, skipped: 0 }
    }),
  )
  summary.stages.push(ended)
  return ended
}
