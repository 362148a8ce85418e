import type { Duplex } from 'node:stream'

import type { Algorithms, KexAlgorithm, Client as SshClient } from 'ssh2'
import ssh2 from 'ssh2'

import { hasCurve } from '#base/algorithms.ts'
import { DeployError } from '#base/errors.ts'
import { closedLogin } from '../auth/closed-login.ts'
import type { Login } from '../auth/login.ts'
import type { HostKeyCheck } from '../known-hosts/host-key.ts'
import { saveRoundTrips, writeWholePackets } from './internals.ts'

/**
 * sshd has closed the connection before it sent its version. Since OpenSSH 9.8, it says "Not allowed at this time"
 * first, both for too many logins at once (MaxStartups) and after failed ones (PerSourcePenalties).
 */
export type Dropped = 'dropped' | 'not allowed'

/**
 * Checks the host key and logs in on a new connection.
 * `authentication` supplies the keys and passwords to try, and must be told with `over` whether the login has
 * succeeded. `name` (the host's name) and `where` (as in "10.0.0.1, port 22,") are for error messages.
 */
export async function handshake(
  socket: Duplex,
  username: string,
  check: HostKeyCheck,
  authentication: Login,
  name: string,
  where: string,
  signal: AbortSignal,
): Promise<SshClient | Dropped> {
  const client = new ssh2.Client()
  const { promise, resolve, reject } = Promise.withResolvers<SshClient | Dropped>()
  let hasExchangedKeys = false
  let trustedKey: Buffer | undefined
  let hungUp = false
  let firstLine = ''
  let banner = ''
  for (const ending of ['end', 'close']) socket.once(ending, () => (hungUp = true))
  const onAbort = (): void => reject(signal.reason)
  signal.addEventListener('abort', onAbort, { once: true })
  let isLoginRefused = false
  const failLogin = (reason?: string): void => {
    isLoginRefused = true
    void authentication.failure(where, reason).then(reject)
  }
  // `gaveUp` resolves if the server asks a question that cannot be answered.
  void authentication.gaveUp.then(() => failLogin())
  client.on('ready', () => resolve(client))
  client.on('handshake', () => (hasExchangedKeys = true))
  client.on('error', (error: Error & { level?: string; code?: unknown }) => {
    // A failure of the SSH agent is not final: ssh2 continues with the next authentication method.
    if (error.level === 'agent') return
    if (error.level === 'client-authentication') failLogin()
    // A numeric code means that sshd sent a reason, for example after too many keys
    else if (hasExchangedKeys && typeof error.code === 'number') failLogin(error.message)
    else if (!hasExchangedKeys && firstLine.startsWith('Not allowed at this time')) resolve('not allowed')
    else if (!hasExchangedKeys && (hungUp || error.code === 'ECONNRESET')) resolve('dropped')
    else reject(brokenHandshake(name, where, error))
  })
  client.on('change password', () => reject(passwordExpired(name, username)))
  client.on('banner', (text: string) => (banner = text.trim()))
  client.on('close', () => {
    // `failLogin` rejects a moment later, with the better error.
    if (isLoginRefused) return
    if (hasExchangedKeys) reject(closedLogin(name, where, username, banner))
    else reject(brokenHandshake(name, where, new Error('the connection was closed')))
  })
  client.connect({
    sock: socket,
    // Turn off ssh2's time-out. `signal` is the deadline instead, because it pauses while the user answers a question.
    readyTimeout: 0,
    keepaliveInterval: 15_000,
    keepaliveCountMax: 3,
    // ssh2 prefers Curve25519 for the key exchange, also if OpenSSL lacks it.
    algorithms: { serverHostKey: check.algorithms, ...(!hasCurve('x25519') && { kex: withoutCurve25519 }) },
    hostVerifier: (key: Buffer, verify: (trusted: boolean) => void) => {
      // sshd may renew the keys at any time. If the answer then comes late, ssh2 garbles the packets that it sends meanwhile.
      if (trustedKey?.equals(key) === true) return verify(true)
      check.verify(key).then(
        () => {
          trustedKey = Buffer.from(key)
          verify(true)
        },
        (error: unknown) => {
          reject(error)
          verify(false)
        },
      )
    },
    username,
    authHandler: (accepted, partial, next) => {
      authentication.next(accepted as readonly string[] | null, partial).then(
        (method) => next(method as Parameters<typeof next>[0]),
        (error: unknown) => reject(error),
      )
    },
  })
  saveRoundTrips(client)
  writeWholePackets(client)
  // Instead of its version, sshd may send the reason why it refuses this client.
  socket.once('data', (bytes: Buffer) => (firstLine = bytes.toString('latin1', 0, 100)))
  try {
    const outcome = await promise
    authentication.over(typeof outcome !== 'string')
    return outcome
  } catch (error) {
    authentication.over(false)
    client.on('error', () => {})
    client.destroy()
    throw error
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}

const withoutCurve25519: NonNullable<Algorithms['kex']> = {
  append: [],
  prepend: [],
  // The types of ssh2 lack regular expressions, which it accepts here.
  remove: [/25519/] as unknown as KexAlgorithm[],
}

function passwordExpired(name: string, user: string): DeployError {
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
