import { spawn, type SpawnOptions } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'

import { DeployError } from '#base/errors.ts'

export interface Output {
  stdout: string
  stderr: string
}

interface ProgramResult extends Output {
  /** Null if the program is missing or was killed. */
  code: number | null
}

type Options = SpawnOptions & { input?: string }

/** Runs a program of the controller. Returns a failure instead of throwing. */
export async function runProgram(
  [program = '', ...args]: readonly string[],
  { input = '', ...options }: Options = {},
): Promise<ProgramResult> {
  // If the program is missing, Node never clears the timer of `timeout`, which then keeps this process alive.
  const child = spawn(program, args, { signal: AbortSignal.timeout(600_000), ...options, stdio: 'pipe' })
  // The exit code reports a program that ends without reading.
  child.stdin.on('error', () => {}).end(input)
  const ended = new Promise<number | null | Error>((resolve) => child.on('error', resolve).on('close', resolve))
  const [code, stdout, stderr] = await Promise.all([ended, text(child.stdout), text(child.stderr)])
  return code instanceof Error ? { code: null, stdout, stderr: code.message } : { code, stdout, stderr }
}

export async function mustRun(words: readonly string[], options?: Options): Promise<void> {
  const { code, stdout, stderr } = await runProgram(words, options)
  if (code === 0) return
  throw new DeployError({
    message: `${words[0]} on this machine has failed`,
    tried: words.join(' '),
    answered: `${stdout}${stderr}`.trim(),
    next: 'fix this error, then run the same command again',
  })
}

/** Reads the files to which a service manager has sent the output of a program. */
export async function readOutput(files: Output): Promise<Output> {
  const read = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '')
  return { stdout: await read(files.stdout), stderr: await read(files.stderr) }
}
