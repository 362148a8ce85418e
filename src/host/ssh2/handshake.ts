import type { Duplex } from 'node:stream'

import type { Algorithms, Client as SshClient } from 'ssh2'
import ssh2 from 'ssh2'

import { hasCurve } from '#base/algorithms.ts'
import { DeployError } from '#base/errors.ts'
import { closedLogin } from '../auth/closed-login.ts'
import type { Login } from '../auth/login.ts'
import type { HostKeyCheck } from '../known-hosts/host-key.ts'
import { reduceCpuPerPacket, saveRoundTrips } from './internals.ts'

/** Checks the host key and logs in on a new connection. Returns 'dropped' if sshd closed it before its first line. */
export async function handshake(
  socket: Duplex,
  username: string,
  check: HostKeyCheck,
  ways: Login,
  name: string,
  where: string,
  signal: AbortSignal,
): Promise<SshClient | 'dropped'> {
  const client = new ssh2.Client()
  const { promise, resolve, reject } = Promise.withResolvers<SshClient | 'dropped'>()
  let greeted = false
  let hungUp = false
  let firstLine = ''
  let banner = ''
  for (const ending of ['end', 'close']) socket.once(ending, () => (hungUp = true))
  const aborted = (): void => reject(signal.reason)
  signal.addEventListener('abort', aborted, { once: true })
  let refused = false
  const refuse = (reason?: string): void => {
    refused = true
    void ways.failure(where, reason).then(reject)
  }
  void ways.gaveUp.then(() => refuse())
  client.on('ready', () => resolve(client))
  client.on('handshake', () => (greeted = true))
  client.on('error', (error: Error & { level?: string; code?: unknown }) => {
    // ssh2 continues with the next authentication method
    if (error.level === 'agent') return
    if (error.level === 'client-authentication') refuse()
    // A numeric code means that sshd sent a reason, for example after too many keys
    else if (greeted && typeof error.code === 'number') refuse(error.message)
    else if (!greeted && firstLine.startsWith('Not allowed at this time')) reject(penalised(name, where, firstLine))
    else if (!greeted && (hungUp || error.code === 'ECONNRESET')) resolve('dropped')
    else reject(brokenHandshake(name, where, error))
  })
  client.on('change password', () => reject(expired(name, username)))
  client.on('banner', (text: string) => (banner = text.trim()))
  client.on('close', () => {
    if (refused) return
    if (greeted) reject(closedLogin(name, where, username, banner))
    else reject(brokenHandshake(name, where, new Error('the connection was closed')))
  })
  client.connect({
    sock: socket,
    readyTimeout: 0,
    keepaliveInterval: 15_000,
    keepaliveCountMax: 3,
    // ssh2 prefers Curve25519 for the key exchange, also if OpenSSL lacks it.
    algorithms: { serverHostKey: check.algorithms, ...(!hasCurve('x25519') && { kex: withoutCurve25519 }) },
    hostVerifier: (key: Buffer, verify: (trusted: boolean) => void) => {
      check.verify(key).then(
        () => verify(true),
        (error: unknown) => {
          reject(error)
          verify(false)
        },
      )
    },
    username,
    authHandler: (accepted, partial, next) => {
      ways.next(accepted as readonly string[] | null, partial).then(
        (way) => next(way as Parameters<typeof next>[0]),
        (error: unknown) => reject(error),
      )
    },
  })
  saveRoundTrips(client)
  reduceCpuPerPacket(client)
  socket.once('data', (bytes: Buffer) => (firstLine = bytes.toString('latin1', 0, 100)))
  try {
    const outcome = await promise
    ways.over(outcome !== 'dropped')
    return outcome
  } catch (error) {
    ways.over(false)
    client.on('error', () => {})
    client.destroy()
    throw error
  } finally {
    signal.removeEventListener('abort', aborted)
  }
}

const withoutCurve25519: NonNullable<Algorithms['kex']> = {
  append: [],
  prepend: [],
  remove: ['curve25519-sha256', 'curve25519-sha256@libssh.org'],
}

/** OpenSSH 9.8 and later does this for 15 s to 10 minutes, unless PerSourcePenalties sets other times. */
function penalised(name: string, where: string, answered: string): DeployError {
  return new DeployError({
    host: name,
    code: 'ssh-penalised',
    message: 'sshd refuses this controller for some time, because earlier logins failed (PerSourcePenalties)',
    tried: `SSH to ${where.replace(/,$/, '')}`,
    answered: answered.trim(),
    next: [
      'wait 15 seconds, or up to 10 minutes after many failed logins, then run the same command again',
      'if it happens again, add the controller to PerSourcePenaltyExemptList in the host’s sshd_config',
    ],
  })
}

function expired(name: string, user: string): DeployError {
  return new DeployError({
    host: name,
    code: 'ssh-password-expired',
    message: `the password of ${user} has expired`,
    tried: 'SSH login with the password',
    next: 'log in by hand once and change the password',
  })
}

function brokenHandshake(name: string, where: string, cause: Error): DeployError {
  return new DeployError({
    host: name,
    code: 'ssh-handshake-failed',
    message: 'the SSH connection broke before the login was done',
    tried: `SSH to ${where.replace(/,$/, '')}`,
    answered: cause.message,
    next: handshakeAdvice(cause.message),
    cause,
  })
}

function handshakeAdvice(answered: string): string {
  if (/packet length/i.test(answered))
    return 'shorten the file of Banner in the host’s sshd_config: the ssh2 library accepts at most 34 000 bytes'
  if (/no matching/.test(answered))
    return `set ssh: { transport: 'openssh' } in the inventory: the ssh program of this controller may support the algorithms that this sshd allows`
  return 'see sshd’s log on the host'
}
