import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { strayFailures, type FileResult } from './reporter.ts'
import { total } from './stage.ts'

const root = join(import.meta.dirname, '../..')

/** Runs one project of vitest.config.ts and shows its output. */
export async function runProject(
  project: string,
  env: Record<string, string>,
  files: readonly string[] = [],
): Promise<FileResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-counts-'))
  const countsFile = join(folder, 'counts.json')
  try {
    const reporters = ['--reporter=default', `--reporter=${join(import.meta.dirname, 'reporter.ts')}`]
    const plain = process.stdout.isTTY ? [] : ['--no-color']
    // Tests mostly wait, but by default Vitest would leave one processor idle.
    const args = ['run', '--project', project, '--maxWorkers=100%', ...reporters, ...plain, ...files]
    const code = await shown('vitest', args, { ...env, COUNTS_FILE: countsFile })
    return agreed(code, read(countsFile))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Counts a run with a bad exit code as failed, even if all reported tests have passed. */
function agreed(code: number | null, results: FileResult[] | undefined): FileResult[] {
  if (results === undefined) return [strayFailures(1)]
  return code !== 0 && total(results).failed === 0 ? [...results, strayFailures(1)] : results
}

function read(file: string): FileResult[] | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as FileResult[]
  } catch {
    return undefined
  }
}

function shown(program: string, args: string[], env: Record<string, string>): Promise<number | null> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      cwd: root,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'inherit', 'inherit'],
      shell: process.platform === 'win32',
    })
    child.on('error', reject)
    child.on('close', resolve)
  })
}
