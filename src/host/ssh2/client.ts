import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Client as SshClient } from 'ssh2'

import { DeployError, HostSilent } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import type { RevealSecret, SshTarget } from '#inventory/model.ts'
import type { Attempts } from '../attempts.ts'
import { readOffers } from '../auth/key-offers.ts'
import { login } from '../auth/login.ts'
import type { Connected } from '../connected.ts'
import { fingerprint } from '../known-hosts/entries.ts'
import type { ConfirmHostKey, KnownHostsTarget } from '../known-hosts/host-key.ts'
import { hostKeyCheck } from '../known-hosts/host-key.ts'
import { deadline } from '../shell/deadline.ts'
import type { SshdConnection } from '../ssh-config/reach.ts'
import { handshake, type Dropped } from './handshake.ts'
import { nextSession, type NextSession } from './next-session.ts'
import type { Sessions } from './sessions.ts'
import { sessions } from './sessions.ts'

export interface LoginOptions {
  signal: AbortSignal
  /** The deadline for the login, without the time that the user needs to answer questions. */
  timeoutMs: number
  revealSecret: RevealSecret
  confirmHostKey?: ConfirmHostKey
  /** Asks the user for a second factor, such as a code. */
  askPerson?: (question: string) => Promise<Secret>
}

/**
 * The options of a login, with the results of this run's earlier logins. `tries` lets one host try a shared password
 * before the others do, and `past` keeps a refused login from being repeated. Both prevent a locked account.
 */
export interface Attempting extends LoginOptions, Attempts {}

/** A logged-in connection. */
export interface Ssh2Client extends Connected {
  ssh: SshClient
  socket: Duplex
  /** Counts the running commands, because sshd allows only a few at the same time (MaxSessions). */
  sessions: Sessions
  /** A session that is opened in advance for the next command. */
  next: NextSession
}

/** Connects directly or by a jump host, checks the host key and logs in. `others` are the host's other addresses. */
export async function openClient(
  name: string,
  target: SshTarget,
  reachHost: (signal: AbortSignal) => Promise<SshdConnection>,
  options: Attempting,
  others: readonly KnownHostsTarget[] = [],
): Promise<Ssh2Client> {
  // Error messages use this in the middle of a sentence, hence the final comma.
  const where = `${target.host}, port ${target.port},`
  const userKeys = await readOffers(target, options.revealSecret)
  let hostKey: Buffer | undefined
  let userKey: Buffer | undefined
  const loginDeadline = deadline(options.timeoutMs, () =>
    silent(name, target, options.timeoutMs, hostKey !== undefined),
  )
  const signal = AbortSignal.any([options.signal, loginDeadline.signal])
  const logInOn = async (socket: Duplex): Promise<SshClient | Dropped> => {
    const { confirmHostKey: confirm, askPerson: ask, tries, past } = options
    // `whileAsking` pauses the deadline while the login waits for the user, or for another host to try the password
    // first.
    const authentication = login(target, {
      name,
      keys: userKeys,
      reveal: (source) => loginDeadline.whileAsking(() => options.revealSecret(source)),
      tries: { ...tries, turn: (...what) => loginDeadline.whileAsking(() => tries.turn(...what)) },
      past: past.of(name, target),
      askPerson: ask && ((question) => loginDeadline.whileAsking(() => ask(question))),
    })
    // Read known_hosts only now, because a ProxyCommand may have written it.
    const check = await hostKeyCheck(
      name,
      target,
      confirm && ((...shown) => loginDeadline.whileAsking(() => confirm(...shown))),
      others,
    )
    signal.throwIfAborted()
    // The handshake would wait forever for the events of a connection that has ended meanwhile.
    if (socket.destroyed || socket.readableEnded) return 'dropped'
    const verify = async (key: Buffer): Promise<void> => check.verify((hostKey = key))
    const outcome = await handshake(socket, target.user, { ...check, verify }, authentication, name, where, signal)
    userKey = authentication.acceptedKey()
    return outcome
  }
  try {
    for (let attempt = 1; ; attempt++) {
      const { socket, stderr } = await reachHost(signal)
      // Without a listener, a reset before the handshake would end the process.
      socket.on('error', () => {})
      const outcome = await logInOn(socket).catch((error: unknown) => {
        // An open socket or a running ProxyCommand would keep the process from exiting.
        socket.destroy()
        throw error
      })
      if (typeof outcome !== 'string')
        return { ...loggedInClient(target, outcome, socket, hostKey), userKey: userKey && fingerprint(userKey) }
      socket.destroy()
      // sshd drops new connections at random during many simultaneous logins (MaxStartups)
      if (attempt === dropsTolerated)
        throw outcome === 'dropped' ? dropped(name, where, stderr?.()) : penalised(name, where)
      // Wait longer each time, and at random, so that the logins spread out.
      await sleep(attempt * 200 + Math.random() * 300, undefined, { signal })
    }
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    loginDeadline.clear()
  }
}

/** How many times to connect if sshd closes the connection before it has sent its version. */
export const dropsTolerated = 8
const disconnectGraceMs = 2000

function loggedInClient(target: SshTarget, ssh: SshClient, socket: Duplex, hostKey: Buffer | undefined): Ssh2Client {
  const hostKeys = hostKey === undefined ? [] : [hostKey.toString('base64')]
  const end = (): void => {
    ssh.end()
    // Let this process exit without waiting for the server to acknowledge the disconnect.
    if (socket instanceof Socket) socket.unref()
    // A host that no longer answers must not delay the end of this process
    setTimeout(() => socket.destroy(), disconnectGraceMs).unref()
  }
  return { target, hostKeys, ssh, socket, ended: untilClosed(ssh), end, sessions: sessions(), next: nextSession(ssh) }
}

function untilClosed(client: SshClient): Promise<Error | undefined> {
  let cause: Error | undefined
  client.on('error', (error: Error) => (cause ??= error))
  return new Promise((resolve) => client.on('close', () => resolve(cause)))
}

/** The error for a login that has timed out. `hasAnswered`: sshd has shown its host key, so only the login hangs. */
export function silent(name: string, target: SshTarget, timeoutMs: number, hasAnswered = false): DeployError {
  return new (hasAnswered ? DeployError : HostSilent)({
    host: name,
    code: 'ssh-unreachable',
    message: `no answer within ${timeoutMs / 1000} s from ${target.host}, port ${target.port}`,
    tried: `SSH to ${target.user}@${target.host}, port ${target.port}`,
    next: hasAnswered
      ? 'sshd answers, but does not finish the login: see its log, and whether a directory service (LDAP, SSSD) hangs; to wait longer, set ssh.timeouts.connect'
      : 'see whether the host is up and no firewall drops the port; to wait longer, set ssh.timeouts.connect',
  })
}

/**
 * The error for an sshd that has closed each of our connections before the login. `stderr` is that of a ProxyCommand.
 */
export function dropped(name: string, where: string, stderr: string | undefined): DeployError {
  return new DeployError({
    host: name,
    message: 'sshd closed the connection several times before it sent its version',
    tried: `SSH to ${where} ${dropsTolerated} times`,
    ...(stderr === undefined || stderr === '' ? {} : { answered: stderr }),
    next: 'see MaxStartups and PerSourcePenalties in the host’s sshd_config, sshd’s log, and whether this is an SSH port',
  })
}

/** A penalty lasts 15 s to 10 minutes, unless PerSourcePenalties sets other times. */
function penalised(name: string, where: string): DeployError {
  return new DeployError({
    host: name,
    code: 'ssh-penalised',
    message:
      'sshd refuses this controller for now, after failed logins (PerSourcePenalties) or too many at once (MaxStartups)',
    tried: `SSH to ${where} ${dropsTolerated} times`,
    answered: 'Not allowed at this time',
    next: [
      'wait 15 seconds, or up to 10 minutes after many failed logins, then run the same command again',
      'if it happens again, sshd’s log names the limit: add the controller to PerSourcePenaltyExemptList, or raise MaxStartups',
    ],
  })
}
