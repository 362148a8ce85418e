import { randomBytes } from 'node:crypto'

import type { RunOptions, RunResult, Script } from '../host.ts'
import { blockOutput, stdoutLimitBytes } from './block-output.ts'
import { composeRun, composeScript } from './compose.ts'
import { lockLost, noPrivatePipe, tooMuchOutput } from './failures.ts'
import { composeGuard } from './lock-script.ts'
import type { Shell } from './shell.ts'
import { talk, type Listener } from './talk.ts'
import { sendInput, sentTotal, uploadAll } from './upload.ts'

/** Runs the blocks in order in one command, and returns the output and exit code of each. */
export async function runBlocks(shell: Shell, blocks: readonly Script[], options: RunOptions): Promise<RunResult> {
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
  const guard = options.fence === undefined ? '' : composeGuard(options.fence)
  options.fence?.log?.onChange()
  const hasFiles = options.input !== undefined || blocks.some(({ files = [] }) => files.length > 0)
  const carries = options.stdoutTo === undefined ? hasFiles && 'files' : 'output'
  const beside = (shell.usesSudo && carries) || undefined
  const script = composeScript(nonce, composeRun(blocks, options.afterFailure ?? 'stop', guard), beside)

  let hasPipe = true
  let code: number | undefined
  try {
    const listener: Listener = {
      data: (bytes, talking) => {
        if (options.stdoutTo !== undefined) talking.progress()
        output.data(bytes)
      },
      mark: ([word, first, second], talking) => {
        const index = Number(first)
        if (word === 'block') output.begin(index)
        else if (word === 'end') output.end(index, Number(second))
        else if (word === 'fenced') talking.fail(lockLost(attempt))
        else if (word === 'no-pipe') hasPipe = false
        else if (word === 'alive') talking.progress()
        else if (word === 'grown') {
          const [done, whole] = [Number(first), Number(second)]
          if (!Number.isSafeInteger(done) || !Number.isSafeInteger(whole)) return
          talking.progress()
          options.onProgress?.(Math.max(0, Math.min(done, whole)), whole)
        }
      },
    }
    const heard = await talk(shell, options, script, nonce, listener, beside)
    // The files follow the script immediately, as each question of the host would cost a round trip.
    const { input } = options
    if (files.some(({ content }) => content.kind === 'file' && content.gzip !== undefined)) heard.expectSlowReading()
    void heard.sent
      .then(() => (input === undefined ? uploadAll(blocks, heard.send, onSent) : sendInput(input, heard.send)))
      .catch(heard.fail)
    await heard.done
    heard.close()
    if (!hasPipe) throw noPrivatePipe(attempt, heard.stderr())
    code = output.results.find((result) => result.code !== 0)?.code ?? 0
    return { blocks: output.results, stderr: heard.stderr(), durationMs: performance.now() - startedMs }
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}
