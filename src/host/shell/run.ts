import { randomBytes } from 'node:crypto'

import type { RunOptions, RunResult, Script } from '../host.ts'
import { blockOutput, stdoutLimitBytes } from './block-output.ts'
import { composeRun, composeScript } from './compose.ts'
import { lockLost, noPrivatePipe, tooMuchOutput } from './failures.ts'
import { composeGuard } from './lock-script.ts'
import type { RootShell } from './shell.ts'
import { talk, type TalkListener } from './talk.ts'
import { sendInput, sentTotal, uploadAll } from './upload.ts'

/** Runs several shell scripts ("blocks") in order in one SSH command, and returns the output and exit code of each. */
export async function runBlocks(shell: RootShell, blocks: readonly Script[], options: RunOptions): Promise<RunResult> {
  if (options.stdoutTo !== undefined && (blocks.length !== 1 || blocks[0]?.files !== undefined))
    throw new TypeError('stdoutTo needs a single block without files')
  if (options.input !== undefined && (blocks.length !== 1 || blocks[0]?.files !== undefined || options.stdoutTo))
    throw new TypeError('input needs a single block without files and without stdoutTo')
  const startedMs = performance.now()
  const attempt = { host: shell.host, target: shell.target, what: options.what }
  const nonce = randomBytes(16).toString('hex')
  const output = blockOutput(options, blocks.length, () => tooMuchOutput(attempt, stdoutLimitBytes))
  const files = blocks.flatMap((block) => block.files ?? [])
  const total = sentTotal(files)
  let sent = 0
  const onSent = (bytes: number): void => options.onUpload?.((sent += bytes), total)
  // A fence identifies this run's lock on the host. The guard ends the script if the run no longer holds that lock.
  const guard = options.fence === undefined ? '' : composeGuard(options.fence)
  options.fence?.log?.onChange()
  const hasFiles = options.input !== undefined || blocks.some(({ files = [] }) => files.length > 0)
  // sudo may log its input and output, so private content goes beside it, through a named pipe.
  const privateContent = options.stdoutTo === undefined ? hasFiles && 'files' : 'output'
  const beside = (shell.usesSudo && privateContent) || undefined
  const script = composeScript(nonce, composeRun(blocks, options.afterFailure ?? 'stop', guard), beside)

  let hasPipe = true
  let code: number | undefined
  try {
    const listener: TalkListener = {
      data: (bytes, current) => {
        if (options.stdoutTo !== undefined) current.progress()
        output.data(bytes)
      },
      // Marks are the script's status lines. `fenced`: this run has lost the host's lock. `alive` and `grown` report
      // progress, which restarts the deadline.
      mark: ([word, first, second], current) => {
        const index = Number(first)
        if (word === 'block') output.begin(index)
        else if (word === 'end') output.end(index, Number(second))
        else if (word === 'fenced') current.fail(lockLost(attempt))
        else if (word === 'no-pipe') hasPipe = false
        else if (word === 'alive') current.progress()
        else if (word === 'grown') {
          const done = Number(first)
          const totalBytes = Number(second)
          if (!Number.isSafeInteger(done) || !Number.isSafeInteger(totalBytes)) return
          current.progress()
          options.onProgress?.(Math.max(0, Math.min(done, totalBytes)), totalBytes)
        }
      },
    }
    const conversation = await talk(shell, options, script, nonce, listener, beside)
    const { input } = options
    // The host unpacks compressed files as it reads them, so it may read more slowly than the link delivers.
    if (files.some(({ content }) => content.kind === 'file' && content.gzip !== undefined))
      conversation.expectSlowReading()
    // Send the files right after the script, because waiting for the host to request each would cost a round trip.
    void conversation.sent
      .then(() =>
        input === undefined ? uploadAll(blocks, conversation.send, onSent) : sendInput(input, conversation.send),
      )
      .catch(conversation.fail)
    await conversation.done
    conversation.close()
    if (!hasPipe) throw noPrivatePipe(attempt, conversation.stderr())
    code = output.results.find((result) => result.code !== 0)?.code ?? 0
    return { blocks: output.results, stderr: conversation.stderr(), durationMs: performance.now() - startedMs }
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}
