import { unlessAborted } from '../unless-aborted.ts'
import { printedPrompt, readyLine } from './command.ts'
import { connectionLost, type CommandAttempt } from './failures.ts'
import type { Limit } from './limit.ts'
import type { Process } from './process.ts'
import { tail } from './tail.ts'

const outputLimitBytes = 4 * 1024

/** Resolves when the shell on the host is ready for a script. Rejects if the session could not be opened. */
export async function untilReady(
  process: Process,
  token: string,
  attempt: CommandAttempt,
  { signal, startup }: Pick<Limit, 'signal' | 'startup'>,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const stdout = tail(outputLimitBytes)
  const stderr = tail(outputLimitBytes)
  const onStdout = (chunk: Buffer): void => {
    stdout.add(chunk)
    if (stdout.text().includes(readyLine(token))) resolve()
  }
  const onStderr = (chunk: Buffer): void => stderr.add(chunk)
  startup.listen(process)
  process.stdout.on('data', onStdout)
  process.stderr.on('data', onStderr)
  void process.ended.then((ending) =>
    reject(
      ending.kind === 'lost'
        ? connectionLost(attempt, ending.error, stderr.text().replace(printedPrompt, ''))
        : startup.failure(attempt, ending),
    ),
  )
  try {
    await unlessAborted(promise, signal)
  } catch (error) {
    process.kill()
    throw error
  } finally {
    process.stdout.pause().off('data', onStdout)
    process.stderr.pause().off('data', onStderr)
  }
}
