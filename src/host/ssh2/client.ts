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
import type { ConfirmHostKey, Place } from '../known-hosts/host-key.ts'
import { hostKeyCheck } from '../known-hosts/host-key.ts'
import { deadline } from '../shell/deadline.ts'
import type { Reached } from '../ssh-config/reach.ts'
import { handshake } from './handshake.ts'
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

/** The options of a login, with the results of this run's earlier logins. */
export interface Attempting extends LoginOptions, Attempts {}

/** A logged-in connection. */
export interface Client extends Connected {
  ssh: SshClient
  socket: Duplex
  sessions: Sessions
  next: NextSession
}

/** Connects directly or by a jump host, checks the host key and logs in. `others` are the host's other addresses. */
export async function openClient(
  name: string,
  target: SshTarget,
  reachHost: (signal: AbortSignal) => Promise<Reached>,
  options: Attempting,
  others: readonly Place[] = [],
): Promise<Client> {
  const where = `${target.host}, port ${target.port},`
  const keys = await readOffers(target, options.revealSecret)
  let shownKey: Buffer | undefined
  const limit = deadline(options.timeoutMs, () => silent(name, target, options.timeoutMs, shownKey !== undefined))
  const signal = AbortSignal.any([options.signal, limit.signal])
  const logInOn = async (socket: Duplex): Promise<SshClient | 'dropped'> => {
    const { confirmHostKey: confirm, askPerson: ask, tries, past } = options
    const ways = login(target, {
      name,
      keys,
      reveal: (source) => limit.whileAsking(() => options.revealSecret(source)),
      tries: { ...tries, turn: (...what) => limit.whileAsking(() => tries.turn(...what)) },
      past: past.of(name, target),
      askPerson: ask && ((question) => limit.whileAsking(() => ask(question))),
    })
    // Read known_hosts only now, because a ProxyCommand may have written it.
    const check = await hostKeyCheck(
      name,
      target,
      confirm && ((...shown) => limit.whileAsking(() => confirm(...shown))),
      others,
    )
    signal.throwIfAborted()
    // The handshake would wait forever for the events of a connection that has ended meanwhile.
    if (socket.destroyed || socket.readableEnded) return 'dropped'
    const verify = async (key: Buffer): Promise<void> => check.verify((shownKey = key))
    return handshake(socket, target.user, { ...check, verify }, ways, name, where, signal)
  }
  try {
    for (let attempt = 1; ; attempt++) {
      const { socket, stderr } = await reachHost(signal)
      // Without a listener, a reset before the handshake would end the process.
      socket.on('error', () => {})
      try {
        const outcome = await logInOn(socket)
        if (outcome !== 'dropped') return client(target, outcome, socket, shownKey)
      } catch (error) {
        // An open socket or a running ProxyCommand would keep the process from exiting.
        socket.destroy()
        throw error
      }
      socket.destroy()
      // sshd drops new connections at random during many simultaneous logins (MaxStartups)
      if (attempt === dropsTolerated) throw dropped(name, where, stderr?.())
      await sleep(attempt * 200 + Math.random() * 300, undefined, { signal })
    }
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    limit.clear()
  }
}

export const dropsTolerated = 8
const farewellMs = 2000

function client(target: SshTarget, ssh: SshClient, socket: Duplex, hostKey: Buffer | undefined): Client {
  const hostKeys = hostKey === undefined ? [] : [hostKey.toString('base64')]
  const end = (): void => {
    ssh.end()
    // Let this process exit without waiting for the server to acknowledge the disconnect.
    if (socket instanceof Socket) socket.unref()
    // A host that no longer answers must not delay the end of this process
    setTimeout(() => socket.destroy(), farewellMs).unref()
  }
  return { target, hostKeys, ssh, socket, ended: ending(ssh), end, sessions: sessions(), next: nextSession(ssh) }
}

function ending(client: SshClient): Promise<Error | undefined> {
  let cause: Error | undefined
  client.on('error', (error: Error) => (cause ??= error))
  return new Promise((resolve) => client.on('close', () => resolve(cause)))
}

/** `hasAnswered`: sshd has shown its host key, so only the login hangs. */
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

export function dropped(name: string, where: string, stderr: string | undefined): DeployError {
  return new DeployError({
    host: name,
    message: 'sshd closed the connection several times before it sent its version',
    tried: `SSH to ${where} ${dropsTolerated} times`,
    ...(stderr === undefined || stderr === '' ? {} : { answered: stderr }),
    next: 'see MaxStartups and PerSourcePenalties in the host’s sshd_config, sshd’s log, and whether this is an SSH port',
  })
}
