import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from '../connected.ts'
import { lookUpHostKeys } from '../known-hosts/host-key.ts'
import { knownElsewhere } from '../known-hosts/known-elsewhere.ts'
import { deadline, type Deadline } from '../shell/deadline.ts'
import { askOpenSsh, refuseOddNames } from '../ssh-config/openssh-facts.ts'
import { dropped, dropsTolerated, silent, type Attempting } from '../ssh2/client.ts'
import { sessions, type Sessions } from '../ssh2/sessions.ts'
import { askpass } from './askpass.ts'
import { loginFailure } from './failure.ts'
import { masterFolder, type MasterFolder } from './folder.ts'
import { hold, type Holder, type LastSshOutput } from './holder.ts'
import { inheritedOptions, loginOptions, masterOptions, pathOption } from './options.ts'
import type { OpenSshRoute } from './proxy.ts'
import { questions } from './questions.ts'
import { acceptedKeyIn, logAcceptedKey, withoutKeyLines } from './user-key.ts'

/** A connection that one `ssh` process holds (ControlMaster) and other `ssh` processes share. */
export interface Master extends Connected {
  folder: MasterFolder
  /** The host name as given to ssh, which is visible in the process list. */
  alias: string
  sessions: Sessions
  /** Reads all messages of ssh so far. */
  messages(): Promise<string>
}

/**
 * Logs in and keeps the connection open until `end`. `requested` has the inventory's settings, before ssh's own
 * configuration is applied. `others` are further addresses of the same host.
 */
export async function openMaster(
  name: string,
  requested: SshTarget,
  proxy: OpenSshRoute,
  options: Attempting,
  others: readonly SshTarget[],
): Promise<Master> {
  refuseOddNames(name, requested)
  const limit = deadline(options.timeoutMs, () => silent(name, requested, options.timeoutMs))
  const signal = AbortSignal.any([options.signal, limit.signal])
  try {
    for (let attempt = 1; ; attempt++) {
      const outcome = await tryLogin(name, requested, proxy, { ...options, signal, limit }, others)
      if ('folder' in outcome) return outcome
      // sshd drops new connections at random during many simultaneous logins (MaxStartups)
      if (attempt === dropsTolerated) throw dropped(name, outcome.where, outcome.dropped)
      // Wait longer each time, and at random, so that the logins spread out.
      await sleep(attempt * 200 + Math.random() * 300, undefined, { signal })
    }
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    limit.clear()
  }
}

/**
 * Logs in once. If sshd drops the connection, returns ssh's output (`dropped`) and the address, so that the caller
 * retries.
 */
async function tryLogin(
  name: string,
  requested: SshTarget,
  proxy: OpenSshRoute,
  { signal, limit, ...options }: Attempting & { limit: Deadline },
  others: readonly SshTarget[],
): Promise<Master | { dropped: string; where: string }> {
  signal.throwIfAborted()
  const folder = await masterFolder(requested, options.askPerson === undefined ? 'absent' : 'present')
  const sshQuestions = questions(name, options, limit)
  const askpassServer = await askpass(folder.path, sshQuestions.answer)
  let holder: Holder | undefined
  try {
    const inventoryOptions = loginOptions(requested, proxy?.proxyCommand)
    // `target` has the settings that ssh will really use, with its own configuration applied.
    const target = await askOpenSsh(name, requested, sshArguments(folder, inventoryOptions))
    const keysOfOtherAddresses = await knownElsewhere(target, others)
    const words = sshArguments(folder, [
      ...masterOptions(folder.socket),
      ...(await writeKnownHostsOption(folder, target, keysOfOtherAddresses.lines)),
      ...inheritedOptions(target),
      // Set this option only if needed, because OpenSSH before 8.7 rejects it.
      ...(target.forks ? ['ForkAfterAuthentication no'] : []),
      ...(target.hasLogVerbose ? [logAcceptedKey] : []),
      ...inventoryOptions,
    ])
    holder = hold(folder, [...words, '-E', folder.log, '-N', '-T', '--', requested.host], {
      ...process.env,
      ...askpassServer.env,
    })
    void holder.ended.then(askpassServer.close)
    const lastOutput = await untilLoggedIn(folder.socket, holder.ended, signal)
    const loginHistory = options.past.of(name, requested)
    // Record whether the user had to answer a question, and below whether the login failed nevertheless. A reconnection
    // does not repeat such a login automatically.
    if (sshQuestions.wasAnswered()) loginHistory.wantedPerson()
    // ssh is still running, so the login has succeeded.
    if (lastOutput === undefined) {
      await keysOfOtherAddresses.remember()
      const userKey = acceptedKeyIn(await readLog(folder))
      return { ...masterOf(requested, target, await readKnownKeys(target), folder, holder), userKey }
    }
    const failure = (await proxy?.refusal()) ?? loginFailure(name, target, lastOutput, sshQuestions)
    if (failure !== 'dropped' && sshQuestions.wasAnswered()) loginHistory.refused(failure)
    if (failure !== 'dropped') throw failure
    return { dropped: `${lastOutput.stderr}\n${lastOutput.log}`.trim(), where: `${target.host}, port ${target.port},` }
  } catch (error) {
    askpassServer.close()
    holder?.end()
    // Once ssh has been started, the process that `hold` wraps around it removes the directory.
    if (holder === undefined) await rm(folder.path, { recursive: true, force: true })
    throw error
  }
}

function sshArguments({ config }: MasterFolder, options: readonly string[]): string[] {
  return ['-F', config, ...options.flatMap((line) => ['-o', line])]
}

/** ssh does not print the key that it has accepted, so this returns all keys that are known for the host. */
async function readKnownKeys(target: SshTarget): Promise<string[]> {
  const { lines, portless } = await lookUpHostKeys(target)
  return [...lines, ...portless].filter(({ marker }) => marker === 'none').map(({ key }) => key.toString('base64'))
}

function masterOf(
  requested: SshTarget,
  target: SshTarget,
  hostKeys: readonly string[],
  folder: MasterFolder,
  holder: Holder,
): Master {
  let isEnding = false
  return {
    target,
    hostKeys,
    folder,
    alias: requested.host,
    sessions: sessions(),
    messages: async () => withoutKeyLines(await readLog(folder)),
    ended: holder.ended.then(({ log }) =>
      isEnding ? undefined : new Error(log.split('\n').at(-1) || 'ssh has ended'),
    ),
    end: () => {
      isEnding = true
      holder.end()
    },
  }
}

function readLog({ log }: MasterFolder): Promise<string> {
  return readFile(log, 'utf8').catch(() => '')
}

/** Waits for the socket, which ssh creates after the login. If ssh ends before, resolves to its last output. */
async function untilLoggedIn(
  socket: string,
  ended: Promise<LastSshOutput>,
  signal: AbortSignal,
): Promise<LastSshOutput | undefined> {
  for (;;) {
    signal.throwIfAborted()
    const lastOutput = await Promise.race([ended, sleep(20)])
    if (lastOutput !== undefined) return lastOutput
    if (existsSync(socket)) return undefined
  }
}

/** Writes further known_hosts lines to a temporary file, and returns the option with which ssh reads it too. */
async function writeKnownHostsOption(
  { path }: MasterFolder,
  target: SshTarget,
  lines: readonly string[],
): Promise<string[]> {
  if (lines.length === 0) return []
  const file = join(path, 'known')
  await writeFile(file, `${lines.join('\n')}\n`, { mode: 0o600 })
  return [pathOption('UserKnownHostsFile', ...target.knownHosts, file)]
}
