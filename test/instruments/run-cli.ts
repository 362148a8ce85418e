import { spawn, type ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'

import type { OperationStep, RunEvent } from '#engine/events.ts'
import { checkSuggestions } from './check-suggestions.ts'
import { eventOnLine } from './kill-events.ts'
import type { Hit } from './moments.ts'
import { rememberRun } from './recent-runs.ts'
import { actWhileStopped, type Act } from './while-stopped.ts'

/** Only this line contains the path of the program. */
export const program = fileURLToPath(import.meta.resolve('../../bin/etcd-deploy.js'))
const killSwitch = import.meta.resolve('./kill-switch.ts')

export interface RunOptions {
  /** Stops the run at this counted event. The first is 1. The arguments must contain `--json`. */
  killAt?: number
  /** Stops the run when this step of an operation begins. */
  killAtStep?: OperationStep
  /** Stops the run at the first event whose JSON matches this regular expression. */
  killAfter?: string
  /** Stops the run at its first moment that is none of these. */
  killExcept?: Hit
  /** The default is SIGKILL. */
  signal?: 'SIGKILL' | 'SIGINT' | 'SIGTERM' | 'SIGSTOP'
  /** Runs this function at the event while the program is stopped, and then lets the program continue. */
  whileStopped?: Act
  onStart?: (child: ChildProcess) => void
  /** These variables are added to the environment of the test. `undefined` removes a variable. */
  env?: Record<string, string | undefined>
  cwd?: string
  /** The text on standard input, which is not a terminal. */
  input?: string
  /** After this time the run is killed, and the promise is rejected with the output. */
  timeoutMs: number
  program?: string
}

export interface Run {
  /** null if a signal ended the run. */
  code: number | null
  signal: NodeJS.Signals | null
  stdout: string
  stderr: string
  /** The events of a run with `--json`. */
  events: RunEvent[]
  seconds: number
}

export function runEtcdDeploy(args: string[], options: RunOptions): Promise<Run> {
  const { killAt, killAtStep, killAfter, killExcept, whileStopped, timeoutMs } = options
  const signal = whileStopped === undefined ? (options.signal ?? 'SIGKILL') : 'SIGSTOP'
  const isKilled = (killAt ?? killAtStep ?? killAfter ?? killExcept) !== undefined
  if (isKilled && !args.includes('--json')) throw new Error('the kill switch reads the events of --json')
  const preload = isKilled ? ['--import', killSwitch] : []
  const at = {
    KILL_AT: killAt?.toString(),
    KILL_AT_STEP: killAtStep,
    KILL_AFTER: killAfter,
    KILL_EXCEPT: killExcept && JSON.stringify(killExcept),
  }
  const kill = isKilled ? { ...at, KILL_SIGNAL: signal } : {}
  const begun = performance.now()
  const child = spawn(process.execPath, [...preload, options.program ?? program, ...args], {
    cwd: options.cwd,
    env: { ...process.env, ...kill, ...options.env },
  })
  options.onStart?.(child)
  const acted = whileStopped && killAt ? actWhileStopped(child, killAt, whileStopped) : Promise.resolve()
  // A failure is reported when the run has ended.
  acted.catch(() => {})
  const recent = rememberRun(args)
  const { stdout, stderr } = recent
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk))
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk))
  // The program may exit before it has read all input.
  child.stdin.on('error', () => {})
  child.stdin.end(options.input)
  return new Promise((resolve, reject) => {
    let late = false
    const timer = setTimeout(() => {
      late = true
      child.kill('SIGKILL')
      // A child process of the program may keep the pipes open.
      child.stdout.destroy()
      child.stderr.destroy()
    }, timeoutMs)
    child.on('error', reject)
    child.on('close', (code, ended) => {
      clearTimeout(timer)
      const seconds = (performance.now() - begun) / 1000
      recent.ended = { code, signal: ended, seconds }
      const output = { stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() }
      const events = output.stdout.split('\n').flatMap((line) => eventOnLine(line) ?? [])
      if (!late)
        return void acted
          .then(() => checkSuggestions(output.stdout))
          .then(() => resolve({ code, signal: ended, ...output, events, seconds }), reject)
      const last = `${output.stdout}\n${output.stderr}`.trim().split('\n').slice(-20).join('\n')
      reject(new Error(`etcd-deploy ${args.join(' ')} did not end within ${timeoutMs} ms:\n${last}`))
    })
  })
}
