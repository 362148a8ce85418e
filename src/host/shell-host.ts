import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'

import { DeployError } from '#base/errors.ts'
import { socketAddressText } from '#base/place-text.ts'
import type { Connected } from './connected.ts'
import type { Host } from './host.ts'
import { readingShell, type Escalation } from './shell/command.ts'
import { dialThrough } from './shell/dial.ts'
import { connectionStalled, SudoHangs, unresolvedHost, type CommandAttempt } from './shell/failures.ts'
import type { Limit } from './shell/limit.ts'
import { takeLock } from './shell/lock.ts'
import type { Process } from './shell/process.ts'
import { runBlocks } from './shell/run.ts'
import type { Reports, RootShell } from './shell/shell.ts'
import { streamCommand } from './shell/stream.ts'
import type { SudoBypass } from './shell/sudo/beside.ts'
import { PasswordWanted, explainedBySudoRules } from './shell/sudo/refusal.ts'
import { throwIfPasswordRefused } from './shell/sudo/sudo.ts'
import { launchedUnlessAborted } from './shell/talk.ts'
import { explainedTimeout } from './shell/why-silent.ts'
import { unlessAborted } from './unless-aborted.ts'

/** The functions that differ between the two SSH clients: the ssh2 library and the installed OpenSSH. */
export interface HostMeans {
  /** Starts a root shell that reads a script from stdin. `beside` carries private data past sudo, which may log it. */
  launch(attempt: CommandAttempt, limit: Limit, beside?: SudoBypass): Promise<Process>
  /** Is called with true while the lock is held: more commands follow, so a shell can be started in advance. */
  expectMore?(more: boolean): void
  /** Starts a command as the SSH user. */
  open(command: string, attempt: CommandAttempt, signal: AbortSignal): Promise<Process>
  dial(address: string, port: number, signal: AbortSignal): Promise<Duplex>
}

/**
 * Builds a `Host` that runs scripts in a root shell over a logged-in connection. `escalation` says how the SSH user
 * becomes root, and `operations` are those of the SSH client in use.
 */
export function shellHost(
  name: string,
  { target, ended, end, hostKeys, userKey }: Connected,
  escalation: Escalation,
  reports: Reports,
  operations: HostMeans,
): Host {
  const shell: RootShell = {
    host: name,
    target: `${target.user}@${socketAddressText({ address: target.host, port: target.port })}`,
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    usesSudo: escalation.kind !== 'none',
    async launch(attempt, limit, beside) {
      if (escalation.kind === 'sudo-password') throwIfPasswordRefused(escalation, attempt)
      return operations.launch(attempt, limit, beside)
    },
    ...reports,
  }
  const runAsUser = (command: string) => readUserCommandOutput(name, shell.target, operations, command)
  /** If sudo asks for a password or hangs, runs a command without sudo to find the cause, and throws a better error. */
  const withExplainedSudoError = async <T>(result: Promise<T>): Promise<T> => {
    try {
      return await result
    } catch (error) {
      if (error instanceof PasswordWanted)
        throw explainedBySudoRules(error, target.user, (await runAsUser(listSudoRules)) ?? '')
      if (!(error instanceof SudoHangs)) throw error
      const attempt = { host: name, target: shell.target, what: error.tried ?? '' }
      const unresolvedName = (await runAsUser(nameMissingInHosts))?.trim()
      // sudo also seems to hang if the network has stalled just after the login shell has started it.
      if (unresolvedName === undefined) throw connectionStalled(attempt)
      if (unresolvedName === '') throw error
      throw unresolvedHost(attempt, unresolvedName, '')
    }
  }
  return {
    name,
    target: shell.target,
    hostKeys,
    userKey,
    cost: shell.cost,
    async run(blocks, options) {
      // A `fence` proves that this run holds the host's lock. Its `keeper` has a hook for each script under that lock.
      if (options.fence?.keeper !== undefined) await options.fence.keeper.beforeChange()
      return withExplainedSudoError(runBlocks(shell, blocks, options)).catch(async (error: unknown) => {
        const isSilent = options.isProbe === true && error instanceof DeployError && error.code === 'command-timeout'
        throw isSilent ? await explainedTimeout(shell, error, options.signal) : error
      })
    },
    stream: (words, options) => withExplainedSudoError(streamCommand(shell, words, options)),
    async lock(fence, blocks, options) {
      const expectNoMoreCommands = (): void => operations.expectMore?.(false)
      operations.expectMore?.(true)
      try {
        const lockResult = await withExplainedSudoError(takeLock(shell, fence, blocks, options))
        if (lockResult.kind !== 'locked') {
          expectNoMoreCommands()
          return lockResult
        }
        void lockResult.lost.then(expectNoMoreCommands)
        const release = (): Promise<void> => {
          expectNoMoreCommands()
          return lockResult.release()
        }
        return { ...lockResult, release }
      } catch (error) {
        expectNoMoreCommands()
        throw error
      }
    },
    dial: operations.dial,
    // For an sshd that forbids forwarding: a shell of the SSH user relays the connection.
    async dialByShell(address, port, signal) {
      const attempt = { host: name, target: shell.target, what: `connect to ${address}, port ${port}` }
      const process = await operations.open(`exec ${readingShell(undefined)}`, attempt, signal)
      return dialThrough(process, { host: name, address, port }, signal)
    },
    close: end,
    ended,
  }
}

const listSudoRules = '/usr/bin/env LC_ALL=C sudo -n -l'
/** Prints the host's own name if /etc/hosts lacks it. */
const nameMissingInHosts = `/bin/sh -c 'n=$(uname -n); getent -s files hosts "$n" >/dev/null || echo "$n"'`

/** Runs a command as the SSH user to explain an error. Returns undefined if the host does not answer. */
async function readUserCommandOutput(
  host: string,
  target: string,
  operations: HostMeans,
  command: string,
): Promise<string | undefined> {
  const signal = AbortSignal.timeout(10_000)
  try {
    const opening = operations.open(command, { host, target, what: 'find the cause of an error' }, signal)
    const process = await launchedUnlessAborted(opening, signal)
    signal.addEventListener('abort', () => process.kill())
    process.stdin.end()
    process.stderr.resume()
    const [output, ending] = await unlessAborted(Promise.all([text(process.stdout), process.ended]), signal)
    return ending.kind === 'lost' ? undefined : output
  } catch (error) {
    return signal.aborted || (error instanceof DeployError && error.code === 'connection-lost') ? undefined : ''
  }
}
