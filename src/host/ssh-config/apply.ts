import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

import { DeployError, exitCode } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import { ownUser } from '#base/own-user.ts'
import type { SshTarget } from '#inventory/model.ts'
import { knownHostsFiles } from '../known-hosts/files.ts'
import { stderrOf, agentOf, keysOf, userOf } from './login-settings.ts'
import { isPlainWord } from './proxy-command.ts'
import { refuseUnreadable } from './refuse-unreadable.ts'
import { expandPath } from './tokens.ts'
import { refuseIgnoredConfig } from './without-ssh.ts'

/**
 * Adds the settings of the OpenSSH configuration that the inventory does not set. `ssh -G` reads them, because it
 * supports Match, Include and tokens. `passed` are the hosts behind this one: `Host *` may set a jump host also for
 * that jump host itself.
 */
export async function applySshConfig(target: SshTarget, passed: readonly string[] = []): Promise<SshTarget> {
  const settings = await askSsh(target)
  const one = (keyword: string): string | undefined => settings.get(keyword)?.[0]
  const open = (key: SshTarget['defaulted'][number]): boolean => target.defaulted.includes(key)
  const jump = open('jump') && !passed.includes(target.host) ? hops(one('proxyjump') ?? 'none', target) : target.jump
  // Only the first jump host may itself be behind another one
  const chain = jump.map((hop, index) =>
    applySshConfig(index === 0 ? hop : { ...hop, defaulted: hop.defaulted.filter((key) => key !== 'jump') }, [
      ...passed,
      target.host,
    ]),
  )
  const found = {
    ...target,
    config: false as const,
    host: one('hostname') ?? target.host,
    port: open('port') ? Number(one('port') ?? target.port) : target.port,
    user: open('user') ? userOf(target, one('user')) : target.user,
    jump: (await Promise.all(chain)).flatMap((hop) => [...hop.jump, { ...hop, jump: [] }]),
  }
  const hostKeyAlias = one('hostkeyalias')
  const tokens = { ...found, calledHost: target.host, ...(hostKeyAlias !== undefined && { hostKeyAlias }) }
  const path = (text: string): string => expandHome(expandPath(text, tokens))
  const knownHosts = { user: one('userknownhostsfile'), global: one('globalknownhostsfile') }
  const command = one('proxycommand') ?? 'none'
  return {
    ...found,
    key: open('key') ? await keysOf(target, settings.get('identityfile'), path) : target.key,
    agent: open('agent') ? agentOf(target, one('identityagent'), path) : target.agent,
    knownHosts: open('knownHosts') ? knownHostsFiles(knownHosts, target.knownHosts, path) : target.knownHosts,
    ...(one('identitiesonly') === 'yes' && { identitiesOnly: true as const }),
    ...(hostKeyAlias !== undefined && { hostKeyAlias }),
    ...(open('jump') &&
      found.jump.length === 0 &&
      command !== 'none' && {
        proxyCommand: withName(command, target.host),
      }),
  }
}

/** Replaces `%n`, as the original host name is known only here. Other tokens are replaced before the command runs. */
function withName(command: string, calledHost: string): string {
  return command.replaceAll(/%(.)/g, (token, letter) =>
    letter === 'n' && isPlainWord(calledHost) ? calledHost : token,
  )
}

/** Parses the value of ProxyJump, such as `user@first:22,second`. */
function hops(jump: string, target: SshTarget): SshTarget[] {
  if (jump === 'none') return target.jump
  const { password: _password, proxyCommand: _command, hostKeyAlias: _alias, inherited: _keys, ...inherited } = target
  return jump.split(',').map((word) => {
    const [, user, host, port] = /^(?:ssh:\/\/)?(?:(.*)@)?(\[.*\]|[^:]*)(?::(\d+))?\/?$/.exec(word) ?? []
    const unset: SshTarget['defaulted'] = ['host', 'jump', 'config']
    if (user === undefined) unset.push('user')
    if (port === undefined) unset.push('port')
    for (const key of ['key', 'agent', 'knownHosts'] as const) if (target.defaulted.includes(key)) unset.push(key)
    return {
      ...inherited,
      host: (host ?? word).replace(/^\[|\]$/g, ''),
      port: Number(port ?? 22),
      user: user ?? ownUser().username,
      jump: [],
      sudo: false,
      defaulted: unset,
    }
  })
}

async function askSsh({ config, host, port, user, defaulted }: SshTarget): Promise<Map<string, string[]>> {
  const settings = new Map<string, string[]>()
  if (config === false) return settings
  await refuseUnreadable(expandHome(config))
  let stdout: string
  // ssh needs the user and port of the inventory for `Match user` and tokens
  const login = [
    ...(defaulted.includes('user') ? [] : ['-l', user]),
    ...(defaulted.includes('port') ? [] : ['-p', String(port)]),
  ]
  const words = ['-G', '-F', expandHome(config), ...login, '--', host]
  try {
    ;({ stdout } = await promisify(execFile)('ssh', words, { timeout: 10_000 }))
  } catch (error) {
    const missing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    if (!missing || !defaulted.includes('config')) throw notUnderstood(config, host, missing, error)
    // OpenSSH need not be installed if the default configuration is only about other hosts
    await refuseIgnoredConfig(config, { host, port, defaulted })
    return settings
  }
  for (const line of stdout.split('\n')) {
    const at = line.indexOf(' ')
    const keyword = line.slice(0, at)
    settings.set(keyword, [...(settings.get(keyword) ?? []), line.slice(at + 1)])
  }
  return settings
}

function notUnderstood(config: string, host: string, missing: boolean, cause: unknown): DeployError {
  return new DeployError({
    host,
    message: missing ? 'ssh.config needs OpenSSH’s `ssh` on this machine' : `ssh does not understand ${config}`,
    tried: `ssh -G -F ${config} ${host}`,
    answered: stderrOf(cause),
    next: missing ? 'install openssh-client, or set ssh.config: false' : 'correct the file, or set ssh.config: false',
    exitCode: exitCode.usage,
    cause,
  })
}
