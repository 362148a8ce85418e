import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'

import { placeText } from '#base/place-text.ts'
import type { Connected } from './connected.ts'
import type { Host } from './host.ts'
import { readingShell, type Escalation } from './shell/command.ts'
import { dialThrough } from './shell/dial.ts'
import { SudoHangs, unresolvedHost, type Attempt } from './shell/failures.ts'
import type { Limit } from './shell/limit.ts'
import { takeLock } from './shell/lock.ts'
import type { Process } from './shell/process.ts'
import { runBlocks } from './shell/run.ts'
import type { Reports, Shell } from './shell/shell.ts'
import { streamCommand } from './shell/stream.ts'
import type { Beside } from './shell/sudo/beside.ts'
import { PasswordWanted, withRules } from './shell/sudo/refusal.ts'
import { mayAskSudo } from './shell/sudo/sudo.ts'

/** The functions that differ between transports. */
export interface HostMeans {
  /** Starts the shell that reads a script from stdin. */
  launch(attempt: Attempt, limit: Limit, beside?: Beside): Promise<Process>
  /** While the lock is held, more commands follow. */
  expectMore?(more: boolean): void
  /** Starts a command as the SSH user. */
  open(command: string, attempt: Attempt, signal: AbortSignal): Promise<Process>
  dial(address: string, port: number, signal: AbortSignal): Promise<Duplex>
}

export function shellHost(
  name: string,
  { target, ended, end, hostKeys }: Connected,
  escalation: Escalation,
  reports: Reports,
  means: HostMeans,
): Host {
  const shell: Shell = {
    host: name,
    target: `${target.user}@${placeText({ address: target.host, port: target.port })}`,
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    usesSudo: escalation.kind !== 'none',
    async launch(attempt, limit, beside) {
      if (escalation.kind === 'sudo-password') mayAskSudo(escalation, attempt)
      return means.launch(attempt, limit, beside)
    },
    ...reports,
  }
  const ask = (command: string): Promise<string> => outputOf(name, shell.target, means, command)
  const explained = async <T>(result: Promise<T>): Promise<T> => {
    try {
      return await result
    } catch (error) {
      if (error instanceof PasswordWanted) throw withRules(error, target.user, await ask(listRules))
      if (!(error instanceof SudoHangs)) throw error
      const missing = (await ask(nameMissingInHosts)).trim()
      if (missing === '') throw error
      throw unresolvedHost({ host: name, target: shell.target, what: error.tried ?? '' }, missing, '')
    }
  }
  return {
    name,
    target: shell.target,
    hostKeys,
    cost: shell.cost,
    async run(blocks, options) {
      if (options.fence?.keeper !== undefined) await options.fence.keeper.beforeChange()
      return explained(runBlocks(shell, blocks, options))
    },
    stream: (words, options) => explained(streamCommand(shell, words, options)),
    async lock(fence, blocks, options) {
      const expectNone = (): void => means.expectMore?.(false)
      means.expectMore?.(true)
      try {
        const taken = await explained(takeLock(shell, fence, blocks, options))
        if (taken.kind !== 'locked') {
          expectNone()
          return taken
        }
        void taken.lost.then(expectNone)
        const release = (): Promise<void> => {
          expectNone()
          return taken.release()
        }
        return { ...taken, release }
      } catch (error) {
        expectNone()
        throw error
      }
    },
    dial: means.dial,
    async dialByShell(address, port, signal) {
      const attempt = { host: name, target: shell.target, what: `connect to ${address}, port ${port}` }
      const process = await means.open(`exec ${readingShell(undefined)}`, attempt, signal)
      return dialThrough(process, { host: name, address, port }, signal)
    },
    close: end,
    ended,
  }
}

const listRules = '/usr/bin/env LC_ALL=C sudo -n -l'
/** Prints the host's own name if /etc/hosts lacks it. */
const nameMissingInHosts = `/bin/sh -c 'n=$(uname -n); getent -s files hosts "$n" >/dev/null || echo "$n"'`

/** Runs a command as the SSH user to explain an error. Returns nothing if that fails. */
async function outputOf(host: string, target: string, means: HostMeans, command: string): Promise<string> {
  const signal = AbortSignal.timeout(10_000)
  try {
    const process = await means.open(command, { host, target, what: 'find the cause of an error' }, signal)
    signal.addEventListener('abort', () => process.kill())
    process.stdin.end()
    process.stderr.resume()
    return await text(process.stdout)
  } catch {
    return ''
  }
}
