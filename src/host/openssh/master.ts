import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from '../connected.ts'
import { lookUp } from '../known-hosts/host-key.ts'
import { knownElsewhere } from '../known-hosts/known-elsewhere.ts'
import { deadline, type Deadline } from '../shell/deadline.ts'
import { askOpenSsh, refuseOddNames } from '../ssh-config/openssh-facts.ts'
import { dropped, dropsTolerated, silent, type Attempting } from '../ssh2/client.ts'
import { sessions, type Sessions } from '../ssh2/sessions.ts'
import { askpass } from './askpass.ts'
import { loginFailure } from './failure.ts'
import { masterFolder, type MasterFolder } from './folder.ts'
import { hold, type Holder, type Last } from './holder.ts'
import { inheritedOptions, loginOptions, masterOptions, pathOption } from './options.ts'
import type { OpenSshWay } from './proxy.ts'
import { questions } from './questions.ts'

/** A connection that one `ssh` process holds (ControlMaster) and other `ssh` processes share. */
export interface Master extends Connected {
  folder: MasterFolder
  /** The host name as given to ssh, which is visible in the process list. */
  alias: string
  sessions: Sessions
  /** Reads all messages of ssh so far. */
  messages(): Promise<string>
}

/** Logs in and keeps the connection open until `end`. */
export async function openMaster(
  name: string,
  requested: SshTarget,
  way: OpenSshWay,
  options: Attempting,
  others: readonly SshTarget[],
): Promise<Master> {
  refuseOddNames(name, requested)
  const limit = deadline(options.timeoutMs, () => silent(name, requested, options.timeoutMs))
  const signal = AbortSignal.any([options.signal, limit.signal])
  try {
    for (let attempt = 1; ; attempt++) {
      const outcome = await start(name, requested, way, { ...options, signal, limit }, others)
      if ('folder' in outcome) return outcome
      // sshd drops new connections at random during many simultaneous logins (MaxStartups)
      if (attempt === dropsTolerated) throw dropped(name, outcome.where, outcome.dropped)
      await sleep(attempt * 200 + Math.random() * 300, undefined, { signal })
    }
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    limit.clear()
  }
}

async function start(
  name: string,
  requested: SshTarget,
  way: OpenSshWay,
  { signal, limit, ...options }: Attempting & { limit: Deadline },
  others: readonly SshTarget[],
): Promise<Master | { dropped: string; where: string }> {
  signal.throwIfAborted()
  const folder = await masterFolder(requested, options.askPerson === undefined ? 'absent' : 'present')
  const asked = questions(name, options, limit)
  const asking = await askpass(folder.path, asked.answer)
  let holder: Holder | undefined
  try {
    const own = loginOptions(requested, way?.proxyCommand)
    const target = await askOpenSsh(name, requested, wordsOf(folder, own))
    const known = await knownElsewhere(target, others)
    const words = wordsOf(folder, [
      ...masterOptions(folder.socket),
      ...(await knownOptions(folder, target, known.lines)),
      ...inheritedOptions(target),
      // Set this option only if needed, because OpenSSH before 8.7 rejects it.
      ...(target.forks ? ['ForkAfterAuthentication no'] : []),
      ...own,
    ])
    holder = hold(folder, [...words, '-E', folder.log, '-N', '-T', '--', requested.host], {
      ...process.env,
      ...asking.env,
    })
    void holder.ended.then(asking.close)
    const last = await untilLoggedIn(folder.socket, holder.ended, signal)
    const past = options.past.of(name, requested)
    if (asked.wasAnswered()) past.wantedPerson()
    if (last === undefined) {
      await known.remember()
      return masterOf(requested, target, await knownKeys(target), folder, holder)
    }
    const failure = (await way?.refusal()) ?? loginFailure(name, target, last, asked)
    if (failure !== 'dropped' && asked.wasAnswered()) past.refused(failure)
    if (failure !== 'dropped') throw failure
    return { dropped: `${last.stderr}\n${last.log}`.trim(), where: `${target.host}, port ${target.port},` }
  } catch (error) {
    asking.close()
    holder?.end()
    if (holder === undefined) await rm(folder.path, { recursive: true, force: true })
    throw error
  }
}

function wordsOf({ config }: MasterFolder, options: readonly string[]): string[] {
  return ['-F', config, ...options.flatMap((line) => ['-o', line])]
}

/** ssh does not print the key that it has accepted, so this returns all keys that are known for the host. */
async function knownKeys(target: SshTarget): Promise<string[]> {
  const { lines, portless } = await lookUp(target)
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
    messages: () => readFile(folder.log, 'utf8').catch(() => ''),
    ended: holder.ended.then(({ log }) =>
      isEnding ? undefined : new Error(log.split('\n').at(-1) || 'ssh has ended'),
    ),
    end: () => {
      isEnding = true
      holder.end()
    },
  }
}

/** Waits for the socket, which ssh creates after the login. If ssh ends before, resolves to its last output. */
async function untilLoggedIn(socket: string, ended: Promise<Last>, signal: AbortSignal): Promise<Last | undefined> {
  for (;;) {
    signal.throwIfAborted()
    const last = await Promise.race([ended, sleep(20)])
    if (last !== undefined) return last
    if (existsSync(socket)) return undefined
  }
}

async function knownOptions({ path }: MasterFolder, target: SshTarget, lines: readonly string[]): Promise<string[]> {
  if (lines.length === 0) return []
  const file = join(path, 'known')
  await writeFile(file, `${lines.join('\n')}\n`, { mode: 0o600 })
  return [pathOption('UserKnownHostsFile', ...target.knownHosts, file)]
}
