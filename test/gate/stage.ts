import { spawn } from 'node:child_process'

import type { Measured } from '../results/record.ts'

export interface Counts {
  passed: number
  failed: number
  skipped: number
}

export interface Stage extends Counts {
  name: string
  seconds: number
}

/** Runs one group of checks, and prints its time and result. */
export async function stage(name: string, work: () => Promise<Counts>): Promise<Stage> {
  console.log(`\n▸ ${name}`)
  const begun = performance.now()
  const counts = await work()
  const ended = { name, seconds: (performance.now() - begun) / 1000, ...counts }
  console.log(stageLine(ended))
  return ended
}

export function stageLine({ name, seconds, ...counts }: Stage): string {
  return `${markOf(counts)} ${name.padEnd(18)} ${seconds.toFixed(1).padStart(6)} s   ${countsText(counts)}`
}

export function markOf({ passed, failed }: Counts): string {
  return failed > 0 ? '✗' : passed > 0 ? '✓' : '–'
}

/** One skipped test keeps all from counting as passed. */
export function outcomeOf({ passed, failed, skipped }: Counts, isRepetition = false): Measured['outcome'] {
  if (failed > 0) return 'failed'
  if (skipped > 0 || passed === 0) return isRepetition ? 'failed' : 'skipped'
  return isRepetition ? 'unstable' : 'passed'
}

/** Mentions skipped tests only if there are any. */
export function countsText({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`
}

export function total(parts: readonly Counts[]): Counts {
  const sum = (key: keyof Counts) => parts.reduce((all, part) => all + part[key], 0)
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') }
}

/** Runs an npm script, which counts as one check. Its output is only printed if it fails. */
export async function npmScript(script: string, ...args: string[]): Promise<Counts> {
  const { code, output } = await quiet('npm', ['run', '--silent', script, '--', ...args])
  if (code !== 0) console.log(output.trimEnd())
  return { passed: code === 0 ? 1 : 0, failed: code === 0 ? 0 : 1, skipped: 0 }
}

function quiet(program: string, args: string[]): Promise<{ code: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    const output: Buffer[] = []
    child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
    child.stderr.on('data', (chunk: Buffer) => output.push(chunk))
    child.on('error', reject)
    child.on('close', (code) => resolve({ code, output: Buffer.concat(output).toString('utf8') }))
  })
}
