import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Fence, HeldByOther, LockOptions, Locked, Script } from '../host.ts'
import { blockOutput, stdoutLimitBytes } from './block-output.ts'
import { composeBlocks, composeScript } from './compose.ts'
import { lockHolderExited, lockUnwritable, scriptsStuck, tooMuchOutput } from './failures.ts'
import { composeLock } from './lock-script.ts'
import type { RootShell } from './shell.ts'
import { talk, type Talk } from './talk.ts'

/** Much shorter than `silenceSeconds` in lock-script.ts, after which the host releases the lock. */
const keepAliveMs = 15_000
const releaseTimeoutMs = 5_000

/**
 * Takes the lock that keeps two runs from changing a host at the same time; `fence` identifies the lock and this run.
 * The command that takes it then runs the scripts in `blocks`, and keeps running to hold the lock. Its stdin carries
 * keep-alives (`.`), lines for the host's log (`+…`) and the request to end (`q`).
 */
export async function takeLock(
  shell: RootShell,
  fence: Fence,
  blocks: readonly Script[],
  options: LockOptions,
): Promise<Locked | HeldByOther> {
  if (blocks.some((block) => block.files !== undefined)) {
    throw new TypeError('files cannot be sent with a lock: its stdin carries the keep-alives')
  }
  const startedMs = performance.now()
  const attempt = { host: shell.host, target: shell.target, what: options.what }
  const nonce = randomBytes(16).toString('hex')
  const output = blockOutput({}, blocks.length, () => tooMuchOutput(attempt, stdoutLimitBytes))
  let otherHolder: string | undefined
  let code: number | undefined
  try {
    const conversation = await talk(
      shell,
      options,
      composeScript(nonce, composeLock(fence, composeBlocks(blocks, 'stop'))),
      nonce,
      {
        data: output.data,
        // The script reports its state in marks: lines with the nonce. `block` and `end` enclose the output of one
        // script. `held`: another run has the lock. `stuck`: a script of an earlier run cannot be ended.
        mark: ([word, ...rest], ownConversation) => {
          if (word === 'block') output.begin(Number(rest[0]))
          else if (word === 'end') output.end(Number(rest[0]), Number(rest[1]))
          else if (word === 'held') otherHolder = rest.join(' ')
          else if (word === 'stuck') ownConversation.fail(scriptsStuck(attempt))
          else if (word === 'unwritable') ownConversation.fail(lockUnwritable(attempt, fence.dir, rest[0] === 'full'))
        },
      },
    )
    const keepAlive = startKeepAlive(conversation)
    try {
      // The blocks are done, but the process lives on until `conversation.ended`.
      await conversation.done
    } catch (error) {
      clearInterval(keepAlive)
      throw error
    }
    code = output.results.find((result) => result.code !== 0)?.code ?? 0
    if (otherHolder !== undefined) {
      clearInterval(keepAlive)
      conversation.close()
      return { kind: 'held-by-other', holder: otherHolder === '' ? 'an unknown controller' : otherHolder }
    }
    const result = { blocks: output.results, stderr: conversation.stderr(), durationMs: performance.now() - startedMs }
    const { promise: lost, resolve: reportLost } = Promise.withResolvers<Error>()
    let released = false
    let hasEnded = false
    void conversation.ended.then((ending) => {
      hasEnded = true
      clearInterval(keepAlive)
      if (!released) reportLost(lockHolderExited({ ...attempt, what: 'hold the lock' }, ending, conversation.stderr()))
    })
    const closeLog = fence.log?.open(shell.host, (line) => void conversation.send(Buffer.from(`+${line}\n`)))
    const release = async (): Promise<void> => {
      const isStillHeld = !hasEnded && !options.signal.aborted
      if (!released) closeLog?.(isStillHeld)
      released = true
      clearInterval(keepAlive)
      await endHolder(conversation)
    }
    return { kind: 'locked', result, lost, release }
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}

function startKeepAlive(conversation: Talk): NodeJS.Timeout {
  return setInterval(() => void conversation.send(Buffer.from('.')), keepAliveMs)
}

/** Ends the process that holds the lock, and waits for its end, so that the lock is free afterwards. */
async function endHolder(conversation: Talk): Promise<void> {
  // Any byte other than a keep-alive or the start of a line of the log ends the process
  void conversation.send(Buffer.from('q'))
  const cancelTimer = new AbortController()
  await Promise.race([
    conversation.ended,
    sleep(releaseTimeoutMs, undefined, { signal: cancelTimer.signal }).catch(() => {}),
  ])
  cancelTimer.abort()
  conversation.close()
}
