import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

import { DeployError, exitCode } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import type { SshTarget } from '#inventory/model.ts'
import { knownHostsFiles } from '../known-hosts/files.ts'
import { stderrOf, agentOf, existingKeyFiles, userOf } from './login-settings.ts'
import { isPlainWord } from './proxy-command.ts'
import { expandPath } from './tokens.ts'

/**
 * Asks `ssh -G` for the address, user and known_hosts files that ssh will use with these options. For a jump host, also
 * returns the keys and the agent, which may be those of the host behind it. `forks`: the user's configuration sends ssh
 * to the background after the login. `hasLogVerbose`: this ssh has that option, as since OpenSSH 8.5.
 */
export async function askOpenSsh(
  name: string,
  target: SshTarget,
  words: readonly string[],
): Promise<SshTarget & { forks: boolean; hasLogVerbose: boolean }> {
  let stdout: string
  try {
    ;({ stdout } = await promisify(execFile)('ssh', ['-G', ...words, '--', target.host], { timeout: 10_000 }))
  } catch (error) {
    throw error instanceof Error && 'code' in error && error.code === 'ENOENT'
      ? notInstalled(name)
      : notUnderstood(name, error)
  }
  const allValues = (keyword: string): string[] =>
    stdout.split('\n').flatMap((line) => (line.startsWith(`${keyword} `) ? line.slice(keyword.length + 1).trim() : []))
  const firstValue = (keyword: string): string | undefined => allValues(keyword)[0] || undefined
  const hostKeyAlias = firstValue('hostkeyalias')
  const resolved = {
    ...target,
    host: firstValue('hostname') ?? target.host,
    port: Number(firstValue('port') ?? target.port),
    user: userOf(target, firstValue('user')),
    ...(hostKeyAlias !== undefined && { hostKeyAlias }),
  }
  const path = (text: string): string => expandHome(expandPath(text, { ...resolved, calledHost: target.host }))
  const files = { user: firstValue('userknownhostsfile'), global: firstValue('globalknownhostsfile') }
  const inventorySetsKnownHosts = !target.defaulted.includes('knownHosts')
  return {
    ...resolved,
    forks: firstValue('forkafterauthentication') === 'yes',
    hasLogVerbose: firstValue('logverbose') !== undefined,
    ...(target.inherited?.includes('key') === true && {
      key: await existingKeyFiles(target, allValues('identityfile'), path),
    }),
    ...(target.inherited?.includes('agent') === true && { agent: agentOf(target, firstValue('identityagent'), path) }),
    knownHosts: inventorySetsKnownHosts ? target.knownHosts : knownHostsFiles(files, target.knownHosts, path),
  }
}

/**
 * A ProxyCommand of the user may insert host name and user into a shell command, and OpenSSH checks them only since
 * 9.6. So refuse names that could contain a command.
 */
export function refuseOddNames(name: string, { host, user }: SshTarget): void {
  // Active Directory users have names like DOMAIN\user
  if (isPlainWord(host) && /^[\w.:@%][\w.:@%+\\-]*$/.test(user)) return
  throw new DeployError({
    host: name,
    message: 'ssh was not run: the host name or user has characters that are unsafe in a shell command',
    tried: `ssh to ${JSON.stringify(user)} at ${JSON.stringify(host)}`,
    next: 'use only letters, digits and . _ - : in ssh.host and ssh.user',
    exitCode: exitCode.usage,
  })
}

function notInstalled(name: string): DeployError {
  return new DeployError({
    host: name,
    message: 'OpenSSH’s `ssh` is not installed on this machine',
    tried: 'ssh -G, for ssh.transport: openssh',
    next: 'install openssh-client, or remove ssh.transport',
    exitCode: exitCode.usage,
  })
}

function notUnderstood(name: string, cause: unknown): DeployError {
  return new DeployError({
    host: name,
    message: 'ssh does not understand its configuration',
    tried: 'ssh -G',
    answered: stderrOf(cause),
    next: 'correct it (see the output of `ssh -G HOST`), or set ssh.config: false',
    exitCode: exitCode.usage,
    cause,
  })
}
