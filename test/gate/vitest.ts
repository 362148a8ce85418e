import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { strayFailures, type FileResult } from './reporter.ts'
import { total } from './stage.ts'

export interface VitestOptions {
  files?: readonly string[]
  env?: Record<string, string>
  /** Gets the output, which is shown otherwise. */
  print?: (text: string) => void
  /** Ends the run, with all its processes. */
  signal?: AbortSignal
}

/** Runs one project of vitest.config.ts. */
export async function runProject(project: string, options: VitestOptions = {}): Promise<FileResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-counts-'))
  const countsFile = join(folder, 'counts.json')
  try {
    const reporters = ['--reporter=default', `--reporter=${join(import.meta.dirname, 'reporter.ts')}`]
    const plain = process.stdout.isTTY ? [] : ['--no-color']
    // Tests mostly wait, but by default Vitest would leave one processor idle.
    const args = ['run', '--project', project, '--maxWorkers=100%', ...reporters, ...plain, ...(options.files ?? [])]
    const code = await vitest(args, { ...options, env: { ...options.env, COUNTS_FILE: countsFile } })
    return agreed(code, read(countsFile))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Joins the results of a run of one file, so that the errors outside its tests count for it. */
export function asOneFile({ file, seconds }: Pick<FileResult, 'file' | 'seconds'>, parts: FileResult[]): FileResult {
  return { file, seconds, ...total(parts), tests: parts.flatMap(({ tests }) => tests) }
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

function vitest(args: string[], { env, print, signal }: VitestOptions): Promise<number | null> {
  return new Promise((resolve, reject) => {
    const output = print === undefined ? 'inherit' : 'pipe'
    const child = spawn('vitest', args, {
      cwd: join(import.meta.dirname, '../..'),
      env: { ...process.env, ...env },
      stdio: ['ignore', output, output],
      // A process group of its own, so that the programs that the tests have started end with it.
      detached: signal !== undefined,
    })
    const end = (): void => void (child.pid && process.kill(-child.pid, 'SIGKILL'))
    signal?.addEventListener('abort', end)
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => print?.(text))
    child.on('error', reject)
    child.on('exit', (code) => {
      signal?.removeEventListener('abort', end)
      // A process that a test has left may keep the pipes open.
      const late = setTimeout(() => resolve(code), 1000)
      child.on('close', () => {
        clearTimeout(late)
        resolve(code)
      })
    })
  })
}
