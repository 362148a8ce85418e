import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { program } from '../../../test/instruments/run-cli.ts'
import type { Site } from '../../../test/integration/support/site.ts'
import { median } from '../../median.ts'

export interface Step {
  name: string
  code: number | null
  seconds: number
  /** When a restore or recovery reported that the cluster accepts writes. */
  servesAfter?: number
  /** The longest time without a line of output, other than `still running`. */
  silentSeconds: number
  load: number
  /** These two are missing if the controller was killed. */
  memoryMiB?: number
  blockMs?: number
}

/** Runs one command, and writes its output with the seconds of each line into `logs`. */
export async function runStep(site: Site, logs: string, name: string, args: readonly string[]): Promise<Step> {
  const base = join(logs, name.replaceAll(/\W+/g, '-'))
  const begunMs = performance.now()
  const now = (): number => (performance.now() - begunMs) / 1000
  const watch = join(import.meta.dirname, 'watch.mjs')
  const words = [...name.split(' '), ...args, '--yes', '--verbose', '-i', site.file]
  const child = spawn(process.execPath, ['--import', watch, program, ...words], {
    env: { ...process.env, ...site.env, TRIAL_COST: `${base}.json` },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const timings: Pick<Step, 'servesAfter' | 'silentSeconds'> = { silentSeconds: 0 }
  let last = 0
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (line) => {
      appendFileSync(`${base}.log`, `${now().toFixed(1).padStart(6)} ${line}\n`)
      if (line.includes('the cluster serves')) timings.servesAfter ??= now()
      if (line.includes('still running after')) return
      timings.silentSeconds = Math.max(timings.silentSeconds, now() - last)
      last = now()
    })
  const loads = loadavg().slice(0, 1)
  const timer = setInterval(() => loads.push(loadavg()[0] ?? 0), 5000)
  const [code] = (await once(child, 'close').finally(() => clearInterval(timer))) as [number | null]
  const cost = existsSync(`${base}.json`) ? (JSON.parse(readFileSync(`${base}.json`, 'utf8')) as Partial<Step>) : {}
  return { name, code, seconds: now(), load: median(loads), ...timings, ...cost }
}
