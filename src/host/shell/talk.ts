import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'

import type { RunOptions } from '../host.ts'
import { unlessAborted } from '../unless-aborted.ts'
import { connectionLost, endedEarly, marksBroken, type Attempt } from './failures.ts'
import { EndlessMark, frameParser } from './frames.ts'
import { limit } from './limit.ts'
import { write, type Ending, type Process } from './process.ts'
import type { Shell } from './shell.ts'
import { scriptFrame, type Beside } from './sudo/beside.ts'
import { tail } from './tail.ts'

const stderrLimitBytes = 64 * 1024

/** The conversation with a script that was sent to a shell. */
export interface Talk {
  /**
   * Resolves at the script's mark `done`. Rejects if the script was killed, the connection was lost, the deadline
   * passed or the run was aborted.
   */
  done: Promise<void>
  ended: Promise<Ending>
  /** Resolves when the script has been sent. */
  sent: Promise<unknown>
  stderr(): string
  send: (bytes: Uint8Array) => Promise<boolean>
  expectSlowReading: () => void
  /** Starts the deadline again. */
  progress: () => void
  fail: (error: unknown) => void
  close: () => void
}

export interface Listener {
  data: (bytes: Buffer, talk: Talk) => void
  mark: (words: string[], talk: Talk) => void
}

export async function talk(
  shell: Shell,
  options: Pick<RunOptions, 'what' | 'signal' | 'timeoutMs'>,
  script: Buffer,
  nonce: string,
  listener: Listener,
  beside?: Beside,
): Promise<Talk> {
  const attempt: Attempt = { host: shell.host, target: shell.target, what: options.what }
  const errors = tail(stderrLimitBytes)
  const doneLine = `${nonce} done\n`
  const stderr = (): string => errors.text().replace(doneLine, '')
  const bounds = limit(attempt, options, stderr)
  const { signal, progress, settle, startup } = bounds
  let marked = false
  let failed = false
  const { promise: done, resolve, reject } = Promise.withResolvers<void>()
  done.catch(() => {})
  const finish = (): void => {
    // stdout and stderr are separate streams: the end of stderr may arrive after the mark on stdout
    if (!marked || !errors.text().includes(doneLine)) return
    settle()
    const delay = startup.delay(shell.host, stderr())
    if (delay !== undefined) shell.onWarning?.(delay)
    resolve()
  }

  let process: Process
  try {
    shell.cost.commands++
    process = await orAborted(shell.launch(attempt, bounds, beside), signal)
  } catch (error) {
    settle()
    throw signal.aborted ? signal.reason : error
  }
  const send = async (bytes: Uint8Array): Promise<boolean> => {
    shell.cost.bytesSent += bytes.length
    const taken = await write(process, bytes)
    progress()
    return taken
  }
  const heard: Talk = {
    done,
    ended: process.ended,
    sent: send(beside === undefined ? script : scriptFrame(script)),
    stderr,
    send,
    expectSlowReading: () => process.expectSlowReading?.(),
    progress,
    fail: (error) => {
      failed = true
      settle()
      process.kill()
      reject(error)
    },
    close: () => process.close(),
  }
  const parse = frameParser(nonce, {
    data: (bytes) => startup.hasBegun() && listener.data(bytes, heard),
    mark: (words) => {
      if (words[0] === 'begin') startup.begin()
      else if (words[0] === 'done') marked = true
      else listener.mark(words, heard)
      finish()
    },
  })
  startup.listen(process)
  process.stdout.on('data', (chunk: Buffer) => {
    shell.cost.bytesReceived += chunk.length
    if (failed) return
    try {
      parse(chunk)
    } catch (error) {
      heard.fail(error instanceof EndlessMark ? marksBroken(attempt) : error)
    }
  })
  process.stderr.on('data', (chunk: Buffer) => {
    shell.cost.bytesReceived += chunk.length
    errors.add(chunk)
    finish()
  })
  // The streams were paused after waiting for sudo
  process.stdout.resume()
  process.stderr.resume()
  void process.ended.then(async (ending) => {
    if (ending.kind === 'exit' && ending.code === 0 && !marked && !failed) await restOf(process.stdout, done)
    if (ending.kind === 'lost') heard.fail(connectionLost(attempt, ending.error, stderr()))
    else if (!startup.hasBegun()) heard.fail(startup.failure(attempt, ending))
    else if (marked) resolve()
    else heard.fail(endedEarly(attempt, ending, stderr()))
  })
  if (signal.aborted) heard.fail(signal.reason)
  else signal.addEventListener('abort', () => heard.fail(signal.reason), { once: true })
  return heard
}

/** Longer than a link needs to send a lost packet again. */
const quietMs = 10_000

/** sshd reports the exit of a command at once. On a slow link, its last output follows much later. */
async function restOf(stdout: Readable, done: Promise<void>): Promise<void> {
  const quiet = Promise.withResolvers<void>()
  const timer = setTimeout(quiet.resolve, quietMs)
  const refresh = (): void => void timer.refresh()
  stdout.on('data', refresh)
  await Promise.race([finished(stdout, { writable: false }), done, quiet.promise]).catch(() => {})
  stdout.off('data', refresh)
  clearTimeout(timer)
}

/** Also ends a process that is started after an abort. */
export async function orAborted(launching: Promise<Process>, signal: AbortSignal): Promise<Process> {
  launching.then(
    (process) => signal.aborted && process.kill(),
    () => {},
  )
  return unlessAborted(launching, signal)
}
