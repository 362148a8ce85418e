import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { mustRun } from '../test/lab/process.ts'

export interface Cost {
  seconds: number
  /** The CPU time of all processes on the controller. */
  cpuSeconds: number
  /** The memory of the largest process. */
  memoryMiB: number
}

export interface Command {
  args: string[]
  env?: Record<string, string>
}

const program = join(import.meta.dirname, 'measure.py')

/** Rejects if the command fails, because its time would mean nothing. */
export async function measure(
  { args, env }: Command,
  folder: string,
  timeoutMs = 600_000,
): Promise<{ cost: Cost; stdout: string }> {
  const file = join(folder, 'cost.json')
  const stdout = await mustRun('python3', [program, file, ...args], { timeoutMs, ...(env && { env }) })
  return { cost: JSON.parse(await readFile(file, 'utf8')) as Cost, stdout }
}
