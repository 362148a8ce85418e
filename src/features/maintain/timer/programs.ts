import { spawn, type SpawnOptions } from 'node:child_process'
import { text } from 'node:stream/consumers'

export interface Ended {
  /** Null if the program is missing or was killed. */
  code: number | null
  stdout: string
  stderr: string
}

/** Runs a program of the controller without input. A failure is a result. */
export async function runProgram(
  [program = '', ...args]: readonly string[],
  options: SpawnOptions = {},
): Promise<Ended> {
  const child = spawn(program, args, { timeout: 600_000, ...options, stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = new Promise<number | null | Error>((resolve) => child.on('error', resolve).on('close', resolve))
  const [code, stdout, stderr] = await Promise.all([ended, text(child.stdout), text(child.stderr)])
  return code instanceof Error ? { code: null, stdout, stderr: code.message } : { code, stdout, stderr }
}
