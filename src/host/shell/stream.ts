import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import type { OutputStream, StreamEnd, StreamOptions } from '../host.ts'
import { unlessAborted } from '../unless-aborted.ts'
import { connectionLost, endedEarly, type CommandAttempt } from './failures.ts'
import { limit } from './limit.ts'
import { write, type Process } from './process.ts'
import type { RootShell } from './shell.ts'
import type { Startup } from './startup.ts'
import { commandOutput, type CommandOutput } from './stream-output.ts'
import { launchedUnlessAborted } from './talk.ts'

/** Longer than the host needs to kill a command that ignores SIGTERM. */
const killTimeoutMs = 5000
/** How long to wait for more output after the end of a command, because a connection may be slow. */
const quietMs = 2000

/**
 * Runs one command as root and passes its output on as it arrives. On both streams, a script encloses the output in
 * marks: lines that start with a random nonce. The last mark on stdout has the exit code.
 */
export async function streamCommand(
  shell: RootShell,
  words: readonly string[],
  options: StreamOptions,
): Promise<StreamEnd> {
  const startedMs = performance.now()
  let code: number | undefined
  try {
    const end = await runAndStream(shell, words, options)
    if (end.kind === 'exit') code = end.code
    return end
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}

async function runAndStream(shell: RootShell, words: readonly string[], options: StreamOptions): Promise<StreamEnd> {
  const attempt: CommandAttempt = { host: shell.host, target: shell.target, what: options.what }
  const nonce = randomBytes(16).toString('hex')
  const script = composeStream(nonce, words)
  // The deadline covers only the start of the command, and `settle` ends it.
  const startLimit = limit(attempt, options, () => '')
  let process: Process | undefined
  let openOutputs: readonly CommandOutput[] = []
  try {
    shell.cost.commands++
    process = await launchedUnlessAborted(shell.launch(attempt, startLimit), startLimit.signal)
    startLimit.startup.listen(process)
    const [stdout, stderr] = outputs(shell, process, nonce, options)
    openOutputs = [stdout, stderr]
    shell.cost.bytesSent += script.length
    void write(process, script)
    const processEnd = afterEnd(attempt, process, stdout, stderr, startLimit.startup)
    // It may reject when nothing awaits it any more.
    processEnd.catch(() => {})
    // Wait only for the first mark on stdout. That on stderr may be held up: both streams share the SSH channel's
    // window, which stdout may have filled already.
    await unlessAborted(Promise.race([stdout.begun, processEnd]), startLimit.signal)
    startLimit.settle()
    const outputDone = Promise.all([stdout.done, stderr.done]).then(([code]): StreamEnd => ({
      kind: 'exit',
      code: Number(code),
    }))
    const end = await unlessAborted(Promise.race([outputDone, processEnd]), options.signal).catch((error: unknown) => {
      if (error !== options.signal.reason) throw error
    })
    // `end` is undefined if the caller has aborted. The command on the host must then be ended.
    if (end !== undefined) return end
    for (const output of openOutputs) output.discard()
    return { kind: 'interrupted', ended: await endNow(process, outputDone) }
  } catch (error) {
    process?.kill()
    throw startLimit.signal.aborted ? startLimit.signal.reason : error
  } finally {
    startLimit.settle()
    // Do not wait any longer for a receiver that no longer reads.
    for (const output of openOutputs) output.discard()
    process?.close()
  }
}

function outputs(
  shell: RootShell,
  process: Process,
  nonce: string,
  { onOutput }: StreamOptions,
): [CommandOutput, CommandOutput] {
  const outputFor = (stream: OutputStream): CommandOutput =>
    commandOutput(
      process[stream],
      nonce,
      (bytes) => onOutput(stream, bytes),
      (bytes) => void (shell.cost.bytesReceived += bytes),
    )
  return [outputFor('stdout'), outputFor('stderr')]
}

/**
 * Settles after the process has ended and no more output arrives. Rejects if stdout had no last mark, because then the
 * exit code is unknown.
 */
async function afterEnd(
  attempt: CommandAttempt,
  process: Process,
  stdout: CommandOutput,
  stderr: CommandOutput,
  startup: Startup,
): Promise<StreamEnd> {
  const ending = await process.ended
  // The last output may still be on the network, or wait for a slow receiver
  const isOver = Promise.all([stdout.ended, stderr.ended]).then(() => true)
  // Cancel the timer afterwards, because a pending timer would delay the exit of the program.
  const cancelTimer = new AbortController()
  const quiet = (): Promise<boolean> => sleep(quietMs, false, { signal: cancelTimer.signal }).catch(() => false)
  while (stdout.busy() || stderr.busy()) if (await Promise.race([isOver, quiet()])) break
  cancelTimer.abort()
  if (ending.kind === 'lost') throw connectionLost(attempt, ending.error, stderr.before())
  const exitCode = stdout.lastMark()
  if (exitCode !== undefined) return { kind: 'exit', code: Number(exitCode) }
  throw stdout.hasBegun() ? endedEarly(attempt, ending, stderr.before()) : startup.failure(attempt, ending)
}

/** Ends the command, and returns whether the host confirmed its end. */
async function endNow(process: Process, done: Promise<unknown>): Promise<boolean> {
  // Any input makes the script end the command.
  void write(process, Buffer.from('q'))
  const cancelTimer = new AbortController()
  const timedOut = sleep(killTimeoutMs, false, { signal: cancelTimer.signal }).catch(() => false)
  const ended = await Promise.race([done.then(() => true), process.ended.then(({ kind }) => kind !== 'lost'), timedOut])
  cancelTimer.abort()
  return ended
}

/**
 * Returns the input for the remote shell: a line with the length of a script, and then that script. It runs the words
 * as one command in the SSH user's environment, with marks before and after the output on both streams. Any later input
 * on stdin, or its end, ends the command and its child processes.
 */
function composeStream(nonce: string, words: readonly string[]): Buffer {
  const text = Buffer.from(
    [
      `{`,
      `ed_nonce=${quote(nonce)}`,
      `set -- ${words.map(quote).join(' ')}`,
      streamScript.replace('SESSION', () => quote(sessionScript)),
      '}',
    ].join('\n'),
  )
  return Buffer.concat([Buffer.from(`${text.length}\n`), text])
}

const streamScript = shellFile(import.meta.url, './stream.sh')
const sessionScript = shellFile(import.meta.url, './session.sh')
