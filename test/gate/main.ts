import { parseArgs } from 'node:util'
import { labReset } from '../lab/lab.ts'
import { bringUpLab } from './lab.ts'
import { chooseLongTests, recentlyChanged } from './long-tests.ts'
import { testOtherSuites } from './other-suites.ts'
import { repeatFailed } from './repeat.ts'
import type { FileResult } from './reporter.ts'
import { shellScripts } from './shell-scripts.ts'
import { shellcheck } from './shellcheck.ts'
import { countsText, npmScript, stage, stageLine, total, type Counts, type Stage } from './stage.ts'
import { runProject } from './vitest.ts'

// File names limit the integration tests: `npm run test:full -- kill matrix`.
const { values, positionals: only } = parseArgs({
  options: { full: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const ci = !['', '0', 'false', undefined].includes(process.env['CI'])
const seed = process.env['SEED'] ?? String(Math.floor(Math.random() * 2 ** 32))
const long = values.full ? [] : chooseLongTests(Number(seed), await recentlyChanged())
const env = { SEED: seed, ...(values.full ? { FULL: '1' } : { LONG_TESTS: long.join(',') }) }
const bin = new URL('../../node_modules/.bin', import.meta.url).pathname
process.env['PATH'] = `${bin}:${process.env['PATH']}`
process.chdir(new URL('../..', import.meta.url).pathname)

const stages: Stage[] = []
/** Each line contains the reason. */
const skipped: string[] = []
const unstable: string[] = []
const files: FileResult[] = []

console.log(`${values.full ? 'everything' : 'a sample of the tests of test:full'}; repeat with SEED=${seed}`)
if (!values.full) console.log(`Long integration tests: ${long.join(', ')}`)
stages.push(await stage('type check', () => npmScript('typecheck')))
stages.push(await stage('lint', () => npmScript('lint')))
stages.push(await stage('shell scripts', checkShell))
stages.push(await stage('format', () => npmScript('format:check')))
stages.push(await stage('unused code', () => npmScript('unused')))
stages.push(await stage('build', () => npmScript('build')))
await tests('unit tests', () => runProject('unit', env))
if (total(stages).failed > 0) skipped.push('lab, integration tests: fix the failures above first')
else if (await lab()) {
  await tests('integration tests', integrationTests)
  if (values.full) stages.push(...(await testOtherSuites(env, only)))
}
await tellEnd()

/** A missing shellcheck is a failure in CI, and is listed as skipped elsewhere. */
async function checkShell(): Promise<Counts> {
  const ended = await shellcheck(await shellScripts())
  if ('reason' in ended) {
    skipped.push(`shellcheck: ${ended.reason}`)
    return { passed: 0, failed: ci ? 1 : 0, skipped: ci ? 0 : 1 }
  }
  if (ended.code !== 0) console.log(`${ended.stdout}${ended.stderr}`.trimEnd())
  return { passed: ended.code === 0 ? 1 : 0, failed: ended.code === 0 ? 0 : 1, skipped: 0 }
}

/** Missing parts of the lab are a failure in CI, and are listed as skipped elsewhere. */
async function lab(): Promise<boolean> {
  const ended = await stage('lab', async () => {
    const brought = await bringUpLab(console.log).catch((error: Error) => error)
    if (brought instanceof Error) {
      console.log(brought.stack)
      return { passed: 0, failed: 1, skipped: 0 }
    }
    const missing = 'why' in brought ? [`lab, integration tests: ${brought.why}`] : brought.skipped.map(releaseText)
    skipped.push(...missing)
    const passed = 'why' in brought ? 0 : 1
    return { passed, failed: ci ? missing.length : 0, skipped: ci ? 0 : missing.length }
  })
  stages.push(ended)
  return ended.passed > 0
}

async function tests(name: string, run: () => Promise<FileResult[]>): Promise<void> {
  const ended = await stage(name, async () => {
    const results = await run()
    const skippedTests = results.flatMap((result) => result.skippedTests)
    skipped.push(...skippedTests.map((test) => `${test.name}: ${test.reason}`))
    files.push(...results)
    return total(results)
  })
  stages.push(ended)
}

async function integrationTests(): Promise<FileResult[]> {
  const repeated = await repeatFailed(await runProject('integration', env, only), async (file) => {
    console.log(`\n▸ ${file} has failed, and runs again on new hosts`)
    await labReset()
    return runProject('integration', env, [file])
  })
  unstable.push(...repeated.unstable)
  return repeated.results
}

async function tellEnd(): Promise<void> {
  const all = total(stages)
  const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, 10)
  printList('Skipped', skipped)
  printList(
    'Slowest files',
    slowest.map(({ file, seconds }) => `${seconds.toFixed(0).padStart(4)} s  ${file}`),
  )
  printList('Unstable, as they passed only at the second try; mend them next', unstable)
  console.log(`\n${stages.map(stageLine).join('\n')}`)
  console.log(`\n${countsText(all)}`)
  process.exitCode = all.failed > 0 ? 1 : 0
}

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n${lines.map((line) => `  ${line}`).join('\n')}`)
}

function releaseText({ version, reason }: { version: string; reason: string }): string {
  return `etcd ${version}: ${reason}`
}
