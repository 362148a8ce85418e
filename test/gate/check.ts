import { existsSync } from 'node:fs'
import { join } from 'node:path'

import { mustRun, run, type Ran } from '../lab/process.ts'
import { shellScripts } from './shell-scripts.ts'
import { shellcheck } from './shellcheck.ts'

// `npm run check` runs after each small change. All checks run at once, and only on files that differ from the upstream branch.
const root = join(import.meta.dirname, '../..')
process.chdir(root)

const changed = (await changedFiles()).filter((path) => existsSync(path))
const code = changed.filter((path) => /\.(ts|mjs|js)$/.test(path))
const scripts = changed.some((path) => path.endsWith('.sh')) ? shellScripts(changed) : []
const tests = [...new Set(code.flatMap(findTests))]
// A change can break the types in other files. The cache makes the check of unchanged files fast.
const types = ['--noEmit', '--incremental', '--tsBuildInfoFile', 'node_modules/.cache/check.tsbuildinfo']

const ended = await Promise.all([
  check('types', tool('tsc', types)),
  code.length > 0 && check('lint', tool('oxlint', ['--deny-warnings', ...code])),
  code.length > 0 && check('imports', () => run(process.execPath, ['test/imports/main.ts'])),
  scripts.length > 0 && check(`shellcheck of ${scripts.length} scripts`, () => shellcheck(scripts)),
  changed.length > 0 && check('format', tool('oxfmt', ['--check', '--no-error-on-unmatched-pattern', ...changed])),
  tests.length > 0 &&
    check(`tests of ${tests.length} files`, tool('vitest', ['run', '--project=unit*', '--project=programs', ...tests])),
])
if (changed.length === 0) console.log('No file has changed: only the types were checked.')
process.exitCode = ended.includes('failed') ? 1 : 0

async function changedFiles(): Promise<string[]> {
  const pushed = await run('git', ['merge-base', 'HEAD', '@{upstream}'])
  const since = pushed.code === 0 ? pushed.stdout.trim() : 'HEAD'
  const lists = await Promise.all([
    mustRun('git', ['diff', '--name-only', since]),
    mustRun('git', ['ls-files', '--others', '--exclude-standard']),
  ])
  return lists.flatMap((list) => list.split('\n')).filter((path) => path !== '')
}

/** Returns the tests of a source file, which have the same path in test/unit and test/programs. */
function findTests(path: string): string[] {
  const tests = ['test/unit/', 'test/programs/'].map((tier) =>
    path.replace(/^src\//, tier).replace(/\.ts$/, '.test.ts'),
  )
  return [path, ...tests].filter((each) => /^test\/(unit|programs)\/.*\.test\.ts$/.test(each) && existsSync(each))
}

async function check(
  name: string,
  work: () => Promise<Ran | { reason: string }>,
): Promise<'passed' | 'failed' | 'skipped'> {
  const begun = performance.now()
  const ended = await work()
  const seconds = ((performance.now() - begun) / 1000).toFixed(1)
  if ('reason' in ended) {
    console.log(`– ${name}: skipped, ${ended.reason}`)
    return 'skipped'
  }
  console.log(`${ended.code === 0 ? '✓' : '✗'} ${name} (${seconds} s)`)
  if (ended.code !== 0) console.log(`${ended.stdout}${ended.stderr}`.trimEnd())
  return ended.code === 0 ? 'passed' : 'failed'
}

function tool(program: string, args: string[]): () => Promise<Ran> {
  return () => run(join('node_modules/.bin', program), args)
}
