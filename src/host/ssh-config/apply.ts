import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

import { DeployError, exitCode } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import { ownUser } from '#base/own-user.ts'
import type { SshTarget } from '#inventory/model.ts'
import { knownHostsFiles } from '../known-hosts/files.ts'
import { stderrOf, agentOf, existingKeyFiles, userOf } from './login-settings.ts'
import { isPlainWord } from './proxy-command.ts'
import { refuseUnreadableConfig } from './refuse-unreadable.ts'
import { expandPath } from './tokens.ts'
import { refuseIgnoredConfig } from './without-ssh.ts'

/**
 * Completes the inventory's SSH settings for a host with those of the user's OpenSSH configuration. `ssh -G` reads
 * them, because it supports Match, Include and tokens.
 *
 * The function calls itself for each jump host, with the hosts that are reached through it in `hostsBehind`. That list
 * prevents an endless recursion if `Host *` sets a jump host, which then also applies to the jump host itself.
 */
export async function applySshConfig(target: SshTarget, hostsBehind: readonly string[] = []): Promise<SshTarget> {
  const settings = await readSshSettings(target)
  const firstValue = (keyword: string): string | undefined => settings.get(keyword)?.[0]
  // `defaulted` lists the settings that the inventory does not set.
  const isUnset = (key: SshTarget['defaulted'][number]): boolean => target.defaulted.includes(key)
  const jump =
    isUnset('jump') && !hostsBehind.includes(target.host)
      ? parseProxyJump(firstValue('proxyjump') ?? 'none', target)
      : target.jump
  // Only the first jump host may itself be behind another one
  const chain = jump.map((hop, index) =>
    applySshConfig(index === 0 ? hop : { ...hop, defaulted: hop.defaulted.filter((key) => key !== 'jump') }, [
      ...hostsBehind,
      target.host,
    ]),
  )
  const resolved = {
    ...target,
    // The configuration must not be applied a second time.
    config: false as const,
    host: firstValue('hostname') ?? target.host,
    port: isUnset('port') ? Number(firstValue('port') ?? target.port) : target.port,
    user: isUnset('user') ? userOf(target, firstValue('user')) : target.user,
    // Flatten the chain: a jump host's own jump hosts come before it.
    jump: (await Promise.all(chain)).flatMap((hop) => [...hop.jump, { ...hop, jump: [] }]),
  }
  const hostKeyAlias = firstValue('hostkeyalias')
  const tokens = { ...resolved, calledHost: target.host, ...(hostKeyAlias !== undefined && { hostKeyAlias }) }
  const expand = (text: string): string => expandHome(expandPath(text, tokens))
  const knownHosts = { user: firstValue('userknownhostsfile'), global: firstValue('globalknownhostsfile') }
  const command = firstValue('proxycommand') ?? 'none'
  return {
    ...resolved,
    key: isUnset('key') ? await existingKeyFiles(target, settings.get('identityfile'), expand) : target.key,
    agent: isUnset('agent') ? agentOf(target, firstValue('identityagent'), expand) : target.agent,
    knownHosts: isUnset('knownHosts') ? knownHostsFiles(knownHosts, target.knownHosts, expand) : target.knownHosts,
    ...(firstValue('identitiesonly') === 'yes' && { identitiesOnly: true as const }),
    ...(hostKeyAlias !== undefined && { hostKeyAlias }),
    ...(isUnset('jump') &&
      resolved.jump.length === 0 &&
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
function parseProxyJump(jump: string, target: SshTarget): SshTarget[] {
  if (jump === 'none') return target.jump
  // A jump host takes the target's settings, except those that belong to that one host.
  const {
    password: _password,
    proxyCommand: _command,
    hostKeyAlias: _alias,
    inherited: _keys,
    ...sharedSettings
  } = target
  return jump.split(',').map((word) => {
    const [, user, host, port] = /^(?:ssh:\/\/)?(?:(.*)@)?(\[.*\]|[^:]*)(?::(\d+))?\/?$/.exec(word) ?? []
    const unset: SshTarget['defaulted'] = ['host', 'jump', 'config']
    if (user === undefined) unset.push('user')
    if (port === undefined) unset.push('port')
    for (const key of ['key', 'agent', 'knownHosts'] as const) if (target.defaulted.includes(key)) unset.push(key)
    return {
      ...sharedSettings,
      host: (host ?? word).replace(/^\[|\]$/g, ''),
      port: Number(port ?? 22),
      user: user ?? ownUser().username,
      jump: [],
      sudo: false,
      defaulted: unset,
    }
  })
}

async function readSshSettings({ config, host, port, user, defaulted }: SshTarget): Promise<Map<string, string[]>> {
  const settings = new Map<string, string[]>()
  if (config === false) return settings
  await refuseUnreadableConfig(expandHome(config))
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
    const isSshMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    if (!isSshMissing || !defaulted.includes('config')) throw notUnderstood(config, host, isSshMissing, error)
    // OpenSSH need not be installed if the default configuration is only about other hosts
    await refuseIgnoredConfig(config, { host, port, defaulted })
    return settings
  }
  for (const line of stdout.split('\n')) {
    const space = line.indexOf(' ')
    const keyword = line.slice(0, space)
    settings.getOrInsert(keyword, []).push(line.slice(space + 1))
  }
  return settings
}

function notUnderstood(config: string, host: string, isSshMissing: boolean, cause: unknown): DeployError {
  return new DeployError({
    host,
    message: isSshMissing ? 'ssh.config needs OpenSSH’s `ssh` on this machine' : `ssh does not understand ${config}`,
    tried: `ssh -G -F ${config} ${host}`,
    answered: stderrOf(cause),
    next: isSshMissing
      ? 'install openssh-client, or set ssh.config: false'
      : 'correct the file, or set ssh.config: false',
    exitCode: exitCode.usage,
    cause,
  })
}
