import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import type { OutputStream, StreamEnd, StreamOptions } from '../host.ts'
import { unlessAborted } from '../unless-aborted.ts'
import { connectionLost, endedEarly, type Attempt } from './failures.ts'
import { limit } from './limit.ts'
import { write, type Process } from './process.ts'
import type { Shell } from './shell.ts'
import type { Startup } from './startup.ts'
import { commandOutput, type CommandOutput } from './stream-output.ts'
import { orAborted } from './talk.ts'

/** Longer than the host needs to kill a command that ignores SIGTERM. */
const endingMs = 5000
/** How long to wait for more output after the end of a command, because a connection may be slow. */
const quietMs = 2000

/** See `Host.stream`. */
export async function streamCommand(
  shell: Shell,
  words: readonly string[],
  options: StreamOptions,
): Promise<StreamEnd> {
  const startedMs = performance.now()
  let code: number | undefined
  try {
    const end = await run(shell, words, options)
    if (end.kind === 'exit') code = end.code
    return end
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}

async function run(shell: Shell, words: readonly string[], options: StreamOptions): Promise<StreamEnd> {
  const attempt: Attempt = { host: shell.host, target: shell.target, what: options.what }
  const nonce = randomBytes(16).toString('hex')
  const script = composeStream(nonce, words)
  const starting = limit(attempt, options, () => '')
  let process: Process | undefined
  let outputsOf: readonly CommandOutput[] = []
  try {
    shell.cost.commands++
    process = await orAborted(shell.launch(attempt, starting), starting.signal)
    starting.startup.listen(process)
    const [stdout, stderr] = outputs(shell, process, nonce, options)
    outputsOf = [stdout, stderr]
    shell.cost.bytesSent += script.length
    void write(process, script)
    const gone = afterEnd(attempt, process, stdout, stderr, starting.startup)
    gone.catch(() => {})
    // Do not wait for stderr: both streams share the channel's window, which stdout may have filled already
    await unlessAborted(Promise.race([stdout.begun, gone]), starting.signal)
    starting.settle()
    const done = Promise.all([stdout.done, stderr.done]).then(([code]): StreamEnd => ({
      kind: 'exit',
      code: Number(code),
    }))
    const end = await unlessAborted(Promise.race([done, gone]), options.signal).catch((error: unknown) => {
      if (error !== options.signal.reason) throw error
    })
    if (end !== undefined) return end
    for (const output of outputsOf) output.discard()
    return { kind: 'interrupted', ended: await endNow(process, done) }
  } catch (error) {
    process?.kill()
    throw starting.signal.aborted ? starting.signal.reason : error
  } finally {
    starting.settle()
    // Do not wait any longer for a receiver that no longer reads.
    for (const output of outputsOf) output.discard()
    process?.close()
  }
}

function outputs(
  shell: Shell,
  process: Process,
  nonce: string,
  { onOutput }: StreamOptions,
): [CommandOutput, CommandOutput] {
  const of = (stream: OutputStream): CommandOutput =>
    commandOutput(
      process[stream],
      nonce,
      (bytes) => onOutput(stream, bytes),
      (bytes) => void (shell.cost.bytesReceived += bytes),
    )
  return [of('stdout'), of('stderr')]
}

/**
 * Settles after the process has ended and no more output arrives. Rejects if stdout had no last mark, because then the
 * exit code is unknown.
 */
async function afterEnd(
  attempt: Attempt,
  process: Process,
  stdout: CommandOutput,
  stderr: CommandOutput,
  startup: Startup,
): Promise<StreamEnd> {
  const ending = await process.ended
  // The last output may still be on the network, or wait for a slow receiver
  const isOver = Promise.all([stdout.ended, stderr.ended]).then(() => true)
  // A timer that is left would delay the end of the program.
  const patience = new AbortController()
  const quiet = (): Promise<boolean> => sleep(quietMs, false, { signal: patience.signal }).catch(() => false)
  while (stdout.busy() || stderr.busy()) if (await Promise.race([isOver, quiet()])) break
  patience.abort()
  if (ending.kind === 'lost') throw connectionLost(attempt, ending.error, stderr.before())
  const exitCode = stdout.lastMark()
  if (exitCode !== undefined) return { kind: 'exit', code: Number(exitCode) }
  throw stdout.hasBegun() ? endedEarly(attempt, ending, stderr.before()) : startup.failure(attempt, ending)
}

/** Ends the command, and returns whether the host confirmed its end. */
async function endNow(process: Process, done: Promise<unknown>): Promise<boolean> {
  void write(process, Buffer.from('q'))
  const patience = new AbortController()
  const late = sleep(endingMs, false, { signal: patience.signal }).catch(() => false)
  const ended = await Promise.race([done.then(() => true), process.ended.then(({ kind }) => kind !== 'lost'), late])
  patience.abort()
  return ended
}

/**
 * A script that runs the words as one command in the SSH user's environment, with marks before and after its output on
 * both streams. It follows a line with its length. Any later input on stdin, or its end, ends the command and its child
 * processes.
 */
function composeStream(nonce: string, words: readonly string[]): Buffer {
  const text = Buffer.from(
    [
      `{`,
      `ed_nonce=${quote(nonce)}`,
      `set -- ${words.map(quote).join(' ')}`,
      stream.replace('SESSION', () => quote(session)),
      '}',
    ].join('\n'),
  )
  return Buffer.concat([Buffer.from(`${text.length}\n`), text])
}

const stream = shellFile(import.meta.url, './stream.sh')
const session = shellFile(import.meta.url, './session.sh')
