import { DeployError, exitCode, HostKeyWrong } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import { closedLogin } from '../auth/closed-login.ts'
import { convertPuttyKey } from '../auth/identity.ts'
import { ignoredKeyAdvice } from '../auth/login-advice.ts'
import { trustAdvice } from '../known-hosts/files.ts'
import { unreachableError } from '../ssh-config/reach.ts'
import type { LastSshOutput } from './holder.ts'
import type { Questions } from './questions.ts'

/**
 * Returns the error for a failed login. ssh has only one exit code, so its output is the only way to distinguish the
 * causes; output that matches no pattern is shown unchanged. `dropped` means that sshd disconnected before it sent its
 * version.
 */
export function loginFailure(
  name: string,
  target: SshTarget,
  { log, stderr }: LastSshOutput,
  /** What ssh has asked the user during the login. */
  asked: Pick<Questions, 'unknownKey' | 'unanswered'>,
): DeployError | 'dropped' {
  const { host, port, user } = target
  const networkCode = networkErrors.find(([pattern]) => pattern.test(log))?.[1]
  if (networkCode !== undefined) {
    // ssh names the address that has failed, which may be that of a jump host.
    const [, failedHost = host, failedPort = port] = /connect to host ([\w.:%-]+) port (\d+):/.exec(log) ?? []
    return unreachableError(
      name,
      failedHost,
      Number(failedPort),
      Object.assign(new Error(log), { code: networkCode }),
      log,
    )
  }
  if (/host key verification failed|revoked host key/i.test(log)) return hostKeyFailure(name, target, log, asked)
  if (/Permission denied \(|Too many authentication failures/.test(log)) return refusedLogin(name, target, log, asked)
  // `log` has ssh's own messages, and `stderr` those of a ProxyCommand. If that has given no reason of its own, sshd
  // has closed the connection.
  if (closedBeforeVersion.test(log) && (stderr === '' || closedBeforeVersion.test(stderr))) return 'dropped'
  const answered = [stderr, log].filter((part) => part !== '').join('\n')
  if (closedBeforeVersion.test(log)) return proxyFailure(name, target, answered)
  if (/^Connection closed by /m.test(log)) return closedLogin(name, `${host}, port ${port}`, user, answered)
  return new DeployError({
    host: name,
    code: 'ssh-handshake-failed',
    message: 'the SSH connection broke before the login was done',
    tried: `ssh to ${user}@${host}, port ${port}`,
    answered,
    next: `see sshd’s log on the host, and the output of: ${debugCommand(target)}`,
  })
}

/** The error if the proxy closed the connection before the host's sshd sent anything, so sshd is not the cause. */
function proxyFailure(name: string, target: SshTarget, answered: string): DeployError {
  const [, login] = /^(\S+@\S+): Permission denied \(/m.exec(answered) ?? []
  const facts = { host: name, tried: `ssh to ${target.user}@${target.host}, port ${target.port}`, answered }
  const debugAdvice = `see the output of: ${debugCommand(target)}`
  if (login === undefined)
    return new DeployError({
      ...facts,
      code: 'ssh-handshake-failed',
      message: 'the jump host or the ProxyCommand has opened no connection to sshd',
      next: debugAdvice,
    })
  return new DeployError({
    ...facts,
    code: 'ssh-login-failed',
    message: `SSH login on the jump host failed: ${login}`,
    next: [
      'ssh does not offer ssh.key to a jump host of your SSH configuration: give it an IdentityFile there, or set ssh.jump',
      debugAdvice,
    ],
  })
}

const closedBeforeVersion = /exchange_identification: (read: )?Connection (closed|reset)/

const networkErrors: [RegExp, string][] = [
  [/Could not resolve hostname .*Temporary failure/i, 'EAI_AGAIN'],
  [/Could not resolve hostname/, 'ENOTFOUND'],
  [/connect to .*: Connection refused/, 'ECONNREFUSED'],
  [/connect to .*: No route to host/, 'EHOSTUNREACH'],
  [/connect to .*: Network is unreachable/, 'ENETUNREACH'],
  [/connect to .*timed out/i, 'ETIMEDOUT'],
]

function hostKeyFailure(
  name: string,
  target: SshTarget,
  log: string,
  asked: Pick<Questions, 'unknownKey'>,
): DeployError {
  const { host, port, hostKeyAlias, knownHosts } = target
  const knownHostsName = hostKeyAlias ?? (port === 22 ? host : `[${host}]:${port}`)
  const facts = { host: name, tried: `checking the host key of ${knownHostsName}`, exitCode: exitCode.refused }
  const compareAdvice =
    'compare it with the output of `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` (or of another type) on the host’s console'
  const unknownKey = asked.unknownKey()
  if (unknownKey !== undefined)
    return new DeployError({
      ...facts,
      code: 'host-key-unknown',
      message: `the host key is not known: ${unknownKey.type} ${unknownKey.fingerprint}`,
      answered: knownHosts.length === 0 ? 'no known_hosts file is given' : `not in ${knownHosts.join(', ')}`,
      next: [compareAdvice, ...trustAdvice(knownHosts)],
    })
  if (/revoked/i.test(log))
    return new HostKeyWrong({
      ...facts,
      message: 'the host key is revoked',
      answered: log,
      next: 'another machine may impersonate this host: ask the person who revoked the key',
    })
  if (/IDENTIFICATION HAS CHANGED/.test(log))
    return new HostKeyWrong({
      ...facts,
      code: 'host-key-changed',
      message: 'the host key has CHANGED: another machine may impersonate this host, or the host was reinstalled',
      answered: log,
      next: [
        compareAdvice,
        `if the new key is right: ssh-keygen -R '${knownHostsName}' -f ${knownHosts[0] ?? '~/.ssh/known_hosts'}`,
      ],
    })
  return new DeployError({
    ...facts,
    message: 'ssh did not accept the host key',
    answered: log,
    next: [compareAdvice, `see the output of: ${debugCommand(target)}`],
  })
}

function refusedLogin(name: string, target: SshTarget, log: string, asked: Pick<Questions, 'unanswered'>): DeployError {
  const { host, port, user, key, defaulted } = target
  // `defaulted` lists the settings that the inventory does not set. ssh then chooses the keys itself.
  const keys = defaulted.includes('key') ? [] : key.map((file) => `key ${file}`)
  const methods = /Permission denied \(([^)]*)\)/.exec(log)?.[1] ?? ''
  const puttyKeyFile = /^Load key "(.*\.ppk)"/m.exec(log)?.[1]
  const unanswered = asked
    .unanswered()
    .map((question) => `ssh asked "${question}", but there is no terminal to answer on`)
  // `methods` are those with which the login could continue. Without `publickey`, no other key would help.
  const needsOtherMethod = methods !== '' && !methods.includes('publickey') && unanswered.length === 0
  return new DeployError({
    host: name,
    code: 'ssh-login-failed',
    message: `SSH login as ${user} on ${host}, port ${port}, failed: no authentication method succeeded`,
    tried: [
      `ssh to ${user}@${host}, ${keys.length === 0 ? 'with the keys that ssh finds' : keys.join(', ')}`,
      ...unanswered,
    ].join('; '),
    answered: log,
    next: [
      ...(unanswered.length === 0 ? [] : ['run the command on a terminal, or add the key to an agent (ssh-add)']),
      ...(needsOtherMethod
        ? [`sshd also requires ${methods}: run the command on a terminal, where ssh can ask you`]
        : []),
      ...(puttyKeyFile === undefined ? [] : [convertPuttyKey(puttyKeyFile)]),
      ...(/Too many/.test(log) ? ['set the right key in ssh.key: sshd disconnects after too many (MaxAuthTries)'] : []),
      `see which keys ssh tries: ${debugCommand(target)}`,
      ...(methods.includes('publickey') && puttyKeyFile === undefined ? [ignoredKeyAdvice(user)] : []),
    ],
  })
}

function debugCommand({ host, port, user }: SshTarget): string {
  return `ssh -v -p ${port} ${user}@${host}`
}
