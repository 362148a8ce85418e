import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'

import type { RunOptions } from '../host.ts'
import { unlessAborted } from '../unless-aborted.ts'
import { connectionLost, endedEarly, marksBroken, type CommandAttempt } from './failures.ts'
import { EndlessMark, frameParser } from './frames.ts'
import { limit } from './limit.ts'
import { write, type Ending, type Process } from './process.ts'
import type { RootShell } from './shell.ts'
import { scriptFrame, type SudoBypass } from './sudo/beside.ts'
import { tail } from './tail.ts'

const stderrLimitBytes = 64 * 1024

/**
 * The conversation with a script that was sent to a shell. Between its normal output, the script prints marks: status
 * lines that start with a random nonce. The first is `begin`; the last is `done`, on both stdout and stderr.
 */
export interface Talk {
  /**
   * Resolves at the script's mark `done`. Rejects if the script was killed, the connection was lost, the deadline
   * passed or the run was aborted.
   */
  done: Promise<void>
  /** Resolves when the shell's process has ended, which may be before or after `done`. */
  ended: Promise<Ending>
  /** Resolves when the script has been sent. */
  sent: Promise<unknown>
  stderr(): string
  /** Writes to the script's stdin. Resolves to false if the process has ended. */
  send: (bytes: Uint8Array) => Promise<boolean>
  /** Announces an upload that the script reads more slowly than a fast link delivers it. */
  expectSlowReading: () => void
  /** Call it on any sign of progress: it restarts the timeout. */
  progress: () => void
  /** Kills the process, and rejects `done` with this error. */
  fail: (error: unknown) => void
  close: () => void
}

export interface TalkListener {
  data: (bytes: Buffer, talk: Talk) => void
  mark: (words: string[], talk: Talk) => void
}

/**
 * Starts a root shell and sends it the script. sudo may log what passes through it, so `beside` names private content
 * that must take another way.
 */
export async function talk(
  shell: RootShell,
  options: Pick<RunOptions, 'what' | 'signal' | 'timeoutMs'>,
  script: Buffer,
  nonce: string,
  listener: TalkListener,
  beside?: SudoBypass,
): Promise<Talk> {
  const attempt: CommandAttempt = { host: shell.host, target: shell.target, what: options.what }
  const stderrTail = tail(stderrLimitBytes)
  const doneLine = `${nonce} done\n`
  const stderr = (): string => stderrTail.text().replace(doneLine, '')
  const commandLimit = limit(attempt, options, stderr)
  // `signal` aborts at the timeout or with the run. `startup` keeps the output from before the mark `begin`.
  const { signal, progress, settle: stopTimeout, startup } = commandLimit
  let hasDoneMark = false
  let failed = false
  const { promise: done, resolve, reject } = Promise.withResolvers<void>()
  // It may reject before the caller awaits it.
  done.catch(() => {})
  const finishIfDone = (): void => {
    // stdout and stderr are separate streams: the end of stderr may arrive after the mark on stdout
    if (!hasDoneMark || !stderrTail.text().includes(doneLine)) return
    stopTimeout()
    const slowSudoWarning = startup.delay(shell.host, stderr())
    if (slowSudoWarning !== undefined) shell.onWarning?.(slowSudoWarning)
    resolve()
  }

  let process: Process
  try {
    shell.cost.commands++
    process = await launchedUnlessAborted(shell.launch(attempt, commandLimit, beside), signal)
  } catch (error) {
    stopTimeout()
    throw signal.aborted ? signal.reason : error
  }
  const send = async (bytes: Uint8Array): Promise<boolean> => {
    shell.cost.bytesSent += bytes.length
    const wasWritten = await write(process, bytes)
    progress()
    return wasWritten
  }
  const conversation: Talk = {
    done,
    ended: process.ended,
    sent: send(beside === undefined ? script : scriptFrame(script)),
    stderr,
    send,
    expectSlowReading: () => process.expectSlowReading?.(),
    progress,
    fail: (error) => {
      failed = true
      stopTimeout()
      process.kill()
      reject(error)
    },
    close: () => process.close(),
  }
  const parse = frameParser(nonce, {
    // Output before the mark `begin` comes from the login shell or from sudo.
    data: (bytes) => startup.hasBegun() && listener.data(bytes, conversation),
    mark: (words) => {
      if (words[0] === 'begin') startup.begin()
      else if (words[0] === 'done') hasDoneMark = true
      else listener.mark(words, conversation)
      finishIfDone()
    },
  })
  startup.listen(process)
  process.stdout.on('data', (chunk: Buffer) => {
    shell.cost.bytesReceived += chunk.length
    if (failed) return
    try {
      parse(chunk)
    } catch (error) {
      conversation.fail(error instanceof EndlessMark ? marksBroken(attempt) : error)
    }
  })
  process.stderr.on('data', (chunk: Buffer) => {
    shell.cost.bytesReceived += chunk.length
    stderrTail.add(chunk)
    finishIfDone()
  })
  // `launch` leaves the streams paused if it had to wait for sudo.
  process.stdout.resume()
  process.stderr.resume()
  void process.ended.then(async (ending) => {
    if (ending.kind === 'exit' && ending.code === 0 && !hasDoneMark && !failed)
      await waitForRemainingOutput(process.stdout, done)
    if (ending.kind === 'lost') conversation.fail(connectionLost(attempt, ending.error, stderr()))
    else if (!startup.hasBegun()) conversation.fail(startup.failure(attempt, ending))
    else if (hasDoneMark) resolve()
    else conversation.fail(endedEarly(attempt, ending, stderr()))
  })
  if (signal.aborted) conversation.fail(signal.reason)
  else signal.addEventListener('abort', () => conversation.fail(signal.reason), { once: true })
  return conversation
}

/** After this long without output, no more is expected. It is longer than TCP needs to resend a lost packet. */
const quietMs = 10_000

/**
 * Waits for the rest of stdout. sshd reports a command's exit at once, but on a slow link output follows much later.
 */
async function waitForRemainingOutput(stdout: Readable, done: Promise<void>): Promise<void> {
  const quiet = Promise.withResolvers<void>()
  const timer = setTimeout(quiet.resolve, quietMs)
  const refresh = (): void => void timer.refresh()
  stdout.on('data', refresh)
  await Promise.race([finished(stdout, { writable: false }), done, quiet.promise]).catch(() => {})
  stdout.off('data', refresh)
  clearTimeout(timer)
}

/**
 * Waits for the launch, but throws as soon as `signal` aborts. If the process still starts afterwards, it is killed.
 */
export async function launchedUnlessAborted(launching: Promise<Process>, signal: AbortSignal): Promise<Process> {
  launching.then(
    (process) => signal.aborted && process.kill(),
    () => {},
  )
  return unlessAborted(launching, signal)
}
