import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

import { nodes } from '../lab/hosts.ts'
import { printError } from '../lab/print-error.ts'
import { prepareReleases } from '../lab/releases/prepare.ts'
import { defaultSuite, type Suite } from '../lab/suites.ts'
import { unmetNeeds } from '../left-out.ts'
import { byCommit, byPriority } from '../results/priority.ts'
import { committedResults, readResults } from '../results/record.ts'
import { openRecorder } from '../results/recorder.ts'
import { inShard } from '../results/shards.ts'
import { runLabFiles } from './lab-files.ts'
import { Labs, labNumbers } from './lab.ts'
import { parseOptions, usage, type Options } from './options.ts'
import { partId, type Part } from './parts.ts'
import { incompleteFiles } from './schedule.ts'
import { shellScripts } from './shell-scripts.ts'
import { shellcheck } from './shellcheck.ts'
import { npmScript, outcomeOf, stage, total, type Counts } from './stage.ts'
import { summaryText, type Summary } from './summary.ts'
import { everyCommand, fullFiles, labTestId, labTests, otherSuites, releaseFiles } from './tiers.ts'
import { runProject } from './vitest.ts'
import { headCommit, isPackaged } from './where-run.ts'

const options = optionsOrExit()
const { words, parts, untilMs, shard } = options
const shardOption = shard === undefined ? [] : ['--shard', `${shard.number}/${shard.of}`]
const ci = !['', '0', 'false', undefined].includes(process.env['CI'])
const root = join(import.meta.dirname, '../..')
process.env['PATH'] = `${join(root, 'node_modules/.bin')}:${process.env['PATH']}`
process.chdir(root)
// Listeners for `exit` then remove the hosts.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130))

const summary: Summary = { stages: [], skipped: [], results: [], unstable: [], notRun: [] }
const isLong = options.full || options.release
// `npm test` needs only one lab, and leaves the first one to the demo's cluster.
const labs = new Labs(
  isLong ? { labs: labNumbers, hosts: nodes.length } : { labs: labNumbers.slice(-1), hosts: everyCommand.hosts },
)

const whyNoLab = parts.includes('lab') ? labs.decide(console.log) : undefined
if (whyNoLab !== undefined) console.log(`The tests on the lab's hosts are left out. ${whyNoLab}`)

// `npm test` leaves the clone unchanged.
const recorder = isLong ? await openRecorder((await import('../results/required.ts')).allTests()) : undefined

await runPart('static', staticChecks)
await check('build', () => npmScript('build'))
await runPart('unit', () => check('unit tests', () => vitestProject('unit*')))
await runPart('programs', programTests)
if (parts.includes('unit') && !parts.includes('programs'))
  await check('simulation', () => npmScript('test:simulation', '--sample'))
if (parts.includes('lab')) await testsOnLab()
labs.cleanUp()
console.log(`\n${summaryText(summary)}`)
if (recorder !== undefined) console.log(recorder.standing())
process.exitCode = isGreen() ? 0 : 1

function optionsOrExit(): Options {
  try {
    const parsed = parseOptions(process.argv.slice(2))
    if (!parsed.help) return parsed
    console.log(usage)
  } catch (error) {
    process.exitCode = printError(error, usage)
  }
  return process.exit()
}

async function runPart(part: Part, work: () => Promise<unknown>): Promise<void> {
  if (!parts.includes(part) || isLeftOut(partId(part))) return
  const first = summary.stages.length
  const begunMs = Date.now()
  await work()
  // A share of the simulation is no result of the whole.
  if (part === 'programs' && shard !== undefined) return
  const outcome = outcomeOf(total(summary.stages.slice(first)))
  recorder?.save(partId(part), { outcome, seconds: (Date.now() - begunMs) / 1000 })
}

function isLeftOut(id: string): boolean {
  return options.resume && recorder?.passOf(id) !== undefined
}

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

async function vitestProject(project: string): Promise<Counts> {
  const results = await runProject(project)
  summary.results.push(...results)
  return total(results)
}

async function programTests(): Promise<void> {
  // Some of these tests run the releases of etcd, which are built for Linux.
  if (process.platform === 'linux') await check('etcd releases', () => releases())
  const leftOut = unmetNeeds().map(({ reason, files }) => `${files.length} files of tests: ${reason}`)
  await check('programs', async () => total([await vitestProject('programs'), { passed: 0, ...missing(leftOut) }]))
  await check('simulation', () => npmScript('test:simulation', ...shardOption))
}

async function testsOnLab(): Promise<void> {
  if (!isGreen()) return void summary.skipped.push('integration tests: fix the failures above first')
  if ((await check('lab', startLab)).passed === 0) return
  const ready = await check('etcd releases', () => releases(isLong ? undefined : everyCommand.releases))
  if (ready.passed > 0 && isGreen()) await (options.release ? releaseTests() : integrationTests())
}

async function integrationTests(): Promise<void> {
  const files = fullFiles().filter((file) => (file === everyCommand.file ? !options.rest : options.full))
  await check('integration tests', () => labFiles('full', files))
}

async function releaseTests(): Promise<void> {
  const needsPackages = chosen(releaseFiles()).some((file) => file.includes('/packaging/'))
  if (needsPackages && !(await isPackaged())) await check('packages', () => npmScript('package'))
  await check('further cases', () => labFiles('release', releaseFiles()))
  for (const [suite, files] of Object.entries(otherSuites))
    await check(`hosts of ${suite}`, () => labFiles(suite as Suite, files))
  await labs.useSuite(defaultSuite)
  if (words.length === 0 && untilMs === undefined) await check('further faults', furtherFaults)
}

async function furtherFaults(): Promise<Counts> {
  const args = ['test/faults/main.ts', '--release', ...shardOption, ...(options.resume ? ['--resume'] : [])]
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  return { passed: status === 0 ? 1 : 0, failed: status === 0 ? 0 : 1, skipped: 0 }
}

async function labFiles(tier: 'full' | 'release' | Suite, files: readonly string[]): Promise<Counts> {
  const open = await filesToRun(tier, files)
  if (tier !== 'full' && tier !== 'release' && open.length > 0) await labs.useSuite(tier)
  const outcome = await runLabFiles(open, {
    labs: labs.numbers,
    env: tier === 'release' ? { RELEASE: '1' } : {},
    untilMs,
    once: options.once,
    onResult: (result, isRepetition) =>
      recorder?.save(labTestId(tier, result.file), {
        outcome: outcomeOf(result, isRepetition),
        seconds: result.seconds,
      }),
  })
  summary.results.push(...outcome.results)
  summary.unstable.push(...outcome.unstable)
  summary.notRun.push(...outcome.notRun)
  const incomplete = shard === undefined ? [] : incompleteFiles(outcome)
  for (const file of incomplete) console.log(`✗ ${file} belongs to this shard, but has not run completely`)
  return total([...outcome.results, { passed: 0, failed: incomplete.length, skipped: 0 }])
}

async function filesToRun(tier: string, files: readonly string[]): Promise<string[]> {
  const all = labTests(tier, chosen(files))
  const open = (shard === undefined ? all : inShard(all, committedResults(), shard)).filter(({ id }) => !isLeftOut(id))
  if (!ci || untilMs === undefined) return byPriority(open, readResults()).map(({ file }) => file)
  const commit = await headCommit()
  console.log(
    `This is a sample of ${open.length} files: they run in the order of commit ${commit} until the time is up.`,
  )
  return byCommit(open, commit).map(({ file }) => file)
}

function chosen(files: readonly string[]): string[] {
  return files.filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
}

async function checkShell(): Promise<Counts> {
  const ended = await shellcheck(shellScripts())
  if ('reason' in ended) return { passed: 0, ...missing([`shellcheck: ${ended.reason}`]) }
  if (ended.code !== 0) console.log(`${ended.stdout}${ended.stderr}`.trimEnd())
  return { passed: ended.code === 0 ? 1 : 0, failed: ended.code === 0 ? 0 : 1, skipped: 0 }
}

async function startLab(): Promise<Counts> {
  const why = whyNoLab ?? (await labs.start())
  if (why === undefined) return { passed: 1, failed: 0, skipped: 0 }
  return { passed: 0, ...missing([`all tests on the lab's hosts: ${why}`]) }
}

/** Passes if it has got the releases that most tests need. */
async function releases(only?: readonly string[]): Promise<Counts> {
  const { skipped } = await prepareReleases(console.log, only)
  const suffices = skipped.every(({ version }) => !everyCommand.releases.includes(version))
  const reasons = skipped.map(({ version, reason }) => `the tests with etcd ${version}: ${reason}`)
  return { passed: Number(suffices), ...missing(reasons) }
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
