import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Fence, HeldByOther, LockOptions, Locked, Script } from '../host.ts'
import { blockOutput, stdoutLimitBytes } from './block-output.ts'
import { composeBlocks, composeScript } from './compose.ts'
import { holderGone, scriptsStuck, tooMuchOutput } from './failures.ts'
import { composeLock } from './lock-script.ts'
import type { Shell } from './shell.ts'
import { talk, type Talk } from './talk.ts'

/** Much shorter than `silenceSeconds` in lock-script.ts, after which the host releases the lock. */
const keepAliveMs = 15_000
const releaseTimeoutMs = 5_000

export async function takeLock(
  shell: Shell,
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
  let holder: string | undefined
  let code: number | undefined
  try {
    const heard = await talk(
      shell,
      options,
      composeScript(nonce, composeLock(fence, composeBlocks(blocks, 'stop'))),
      nonce,
      {
        data: output.data,
        mark: ([word, ...rest], talking) => {
          if (word === 'block') output.begin(Number(rest[0]))
          else if (word === 'end') output.end(Number(rest[0]), Number(rest[1]))
          else if (word === 'held') holder = rest.join(' ')
          else if (word === 'stuck') talking.fail(scriptsStuck(attempt))
        },
      },
    )
    const keepAlive = startKeepAlive(heard)
    try {
      await heard.done
    } catch (error) {
      clearInterval(keepAlive)
      throw error
    }
    code = output.results.find((result) => result.code !== 0)?.code ?? 0
    if (holder !== undefined) {
      clearInterval(keepAlive)
      heard.close()
      return { kind: 'held-by-other', holder: holder === '' ? 'an unknown controller' : holder }
    }
    const result = { blocks: output.results, stderr: heard.stderr(), durationMs: performance.now() - startedMs }
    const { promise: lost, resolve: lose } = Promise.withResolvers<Error>()
    let released = false
    let hasEnded = false
    void heard.ended.then((ending) => {
      hasEnded = true
      clearInterval(keepAlive)
      if (!released) lose(holderGone({ ...attempt, what: 'hold the lock' }, ending, heard.stderr()))
    })
    const closeLog = fence.log?.open(shell.host, (line) => void heard.send(Buffer.from(`+${line}\n`)))
    const release = async (): Promise<void> => {
      if (!released) closeLog?.(!hasEnded && !options.signal.aborted)
      released = true
      clearInterval(keepAlive)
      await endHolder(heard)
    }
    return { kind: 'locked', result, lost, release }
  } finally {
    shell.onCommand?.({ host: shell.host, what: options.what, durationMs: performance.now() - startedMs, code })
  }
}

function startKeepAlive(heard: Talk): NodeJS.Timeout {
  return setInterval(() => void heard.send(Buffer.from('.')), keepAliveMs)
}

/** Ends the process that holds the lock, and waits for its end, so that the lock is free afterwards. */
async function endHolder(heard: Talk): Promise<void> {
  // Any byte other than a keep-alive or the start of a line of the log ends the process
  void heard.send(Buffer.from('q'))
  const patience = new AbortController()
  await Promise.race([heard.ended, sleep(releaseTimeoutMs, undefined, { signal: patience.signal }).catch(() => {})])
  patience.abort()
  heard.close()
}
