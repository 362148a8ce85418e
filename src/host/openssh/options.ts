import { expandHome } from '#base/home.ts'
import type { SshTarget } from '#inventory/model.ts'
import { filesWithOtherHome } from '../known-hosts/files.ts'

/** A line of OpenSSH's configuration, also for `-o`. */
function option(keyword: string, ...values: readonly string[]): string {
  return [keyword, ...values.map((value) => `"${value.replaceAll(/["\\]/g, String.raw`\$&`)}"`)].join(' ')
}

/** A setting with paths, in which `%` is a plain character. */
export function pathOption(keyword: string, ...paths: readonly string[]): string {
  return option(keyword, ...paths.map((path) => expandHome(path).replaceAll('%', '%%')))
}

/**
 * The configuration file for the `ssh` program: first the settings that etcd-deploy needs, then the user's, as ssh uses
 * the first value of each keyword. It has no settings of a single host, because ssh also applies it to jump hosts.
 * `person` says whether someone can answer prompts.
 */
export function sshConfiguration({ config, defaulted }: SshTarget, person: 'present' | 'absent'): string {
  // `defaulted` lists the settings that the inventory does not set.
  const userConfigs = defaulted.includes('config')
    ? ['~/.ssh/config', '/etc/ssh/ssh_config']
    : config === false
      ? []
      : [config]
  // Servers count an empty answer as a failed login, so without a terminal ssh must not use methods with prompts
  const unattended = person === 'present' ? [] : ['PasswordAuthentication no', 'KbdInteractiveAuthentication no']
  const knownHosts = filesWithOtherHome()
  return [
    ...unattended,
    // ssh passes its questions to etcd-deploy, which refuses most of them if there is no terminal
    'BatchMode no',
    'StrictHostKeyChecking ask',
    'FingerprintHash sha256',
    'VisualHostKey no',
    'UpdateHostKeys no',
    'LogLevel INFO',
    'ServerAliveInterval 15',
    'ServerAliveCountMax 3',
    ...userConfigs.map((file) => option('Include', expandHome(file))),
    ...(knownHosts === undefined ? [] : [pathOption('UserKnownHostsFile', ...knownHosts)]),
    '',
  ].join('\n')
}

/**
 * The settings that the inventory has for this host. All others come from the user's configuration. `proxyCommand`
 * leads through a jump host that etcd-deploy has logged in to.
 */
export function loginOptions(requested: SshTarget, proxyCommand: string | undefined): string[] {
  const isSet = (key: SshTarget['defaulted'][number]): boolean => !requested.defaulted.includes(key)
  const command = proxyCommand ?? requested.proxyCommand
  return [
    ...(isSet('user') ? [option('User', requested.user)] : []),
    ...(isSet('port') ? [`Port ${requested.port}`] : []),
    ...(isSet('key') ? keyOptions(requested) : []),
    ...(isSet('agent') ? [agentOption(requested.agent)] : []),
    ...(isSet('knownHosts') ? knownHostsOptions(requested.knownHosts) : []),
    ...(requested.hostKeyAlias === undefined ? [] : [option('HostKeyAlias', requested.hostKeyAlias)]),
    // Without quotes, because the rest of the line is a shell command
    ...(command === undefined ? [] : [`ProxyCommand ${command}`]),
    ...(proxyCommand === undefined ? [] : ['ProxyUseFdpass no']),
    // The inventory asks for no jump host, which overrides one in the user's configuration.
    ...(command === undefined && isSet('jump') ? ['ProxyJump none'] : []),
  ]
}

/**
 * Returns the settings that a jump host inherits from the host behind it, because neither the inventory nor the user's
 * configuration sets them for the jump host.
 */
export function inheritedOptions({ inherited = [], user, key, agent, knownHosts }: SshTarget): string[] {
  return [
    ...(inherited.includes('user') ? [option('User', user)] : []),
    ...(inherited.includes('key') ? key.map((file) => pathOption('IdentityFile', file)) : []),
    ...(inherited.includes('agent') ? [agentOption(agent)] : []),
    ...(inherited.includes('knownHosts') ? knownHostsOptions(knownHosts) : []),
  ]
}

/**
 * Settings for the master connection, which all commands on a host share through `socket`. They turn off what the user
 * may have configured for interactive sessions.
 */
export function masterOptions(socket: string): string[] {
  return [
    'ControlMaster yes',
    pathOption('ControlPath', socket),
    'ControlPersist no',
    'ClearAllForwardings yes',
    'PermitLocalCommand no',
    'RemoteCommand none',
    'Tunnel no',
  ]
}

/**
 * The configuration file for a command that uses the master connection. If sshd allows no more sessions on it, ssh
 * would open a new connection, which `ProxyCommand false` prevents.
 */
export function overMaster(socket: string): string {
  return [
    'ControlMaster no',
    pathOption('ControlPath', socket),
    'ProxyCommand false',
    'BatchMode yes',
    'RequestTTY no',
    'LogLevel ERROR',
    '',
  ].join('\n')
}

/** Offers only the inventory's keys. If the agent has many others, sshd would disconnect before the right one. */
function keyOptions({ key }: SshTarget): string[] {
  if (key.length === 0) return ['IdentityFile none']
  return [...key.map((file) => pathOption('IdentityFile', file)), 'IdentitiesOnly yes']
}

function agentOption(agent: SshTarget['agent']): string {
  if (agent === false) return 'IdentityAgent none'
  return agent === 'SSH_AUTH_SOCK' ? 'IdentityAgent SSH_AUTH_SOCK' : pathOption('IdentityAgent', agent)
}

function knownHostsOptions(files: readonly string[]): string[] {
  return [
    files.length === 0 ? 'UserKnownHostsFile none' : pathOption('UserKnownHostsFile', ...files),
    'GlobalKnownHostsFile none',
  ]
}
