import type { JumpOptions, Jump, SshOptions } from './define.ts'
import { parseJump } from './jump-text.ts'
import type { SshKey, SshTarget } from './model.ts'
import { localPath } from './paths/local-path.ts'
import { defaultPorts } from './rules/addresses.ts'
import { secretSource } from './secret-source.ts'

/** What the defaults of an inventory depend on. Passed as a parameter, so that tests can replace the controller. */
export interface Surroundings {
  /** Absolute path of the inventory. */
  file: string
  /** Directory of the inventory, where relative paths start. */
  folder: string
  env: Readonly<Record<string, string | undefined>>
  home: string
  /** User that runs etcd-deploy. */
  user: string
  exists(path: string): boolean
}

type Options = Omit<SshOptions, 'concurrency' | 'timeouts'>

/** Resolves the SSH options of a node: its own ones, then those for all nodes, then OpenSSH's defaults. */
export function sshTarget(node: string, address: string, all: Options, own: Options, at: Surroundings): SshTarget {
  const options = { ...all, ...own }
  const user = options.user ?? at.user
  // The CLI asks once for all secrets with the same label, so only a node's own secret has the node in its label.
  const label = (what: string, key: 'password' | 'passphrase' | 'sudo') =>
    own[key] === undefined ? what : `${what} on ${node}`
  const who = options.user === undefined ? 'SSH password' : `SSH password of ${user}`
  const target = {
    host: options.host ?? address,
    ...loginOf(options, at),
    ...keyIfDefined('password', secretSource(options.password, label(who, 'password'), at)),
    ...keyIfDefined('passphrase', secretSource(options.passphrase, label(passphraseLabel(options), 'passphrase'), at)),
    sudo: sudoOf(options, label(`sudo password of ${user}`, 'sudo'), at),
    defaulted: missingKeysOf(options),
  }
  const jumps = options.jump === undefined || options.jump === false ? [] : [options.jump].flat()
  return { ...target, jump: jumps.map((jump) => jumpTarget(jump, options, at)) }
}

/** A jump host inherits missing options from the host behind it, unless its own OpenSSH configuration sets them. */
function jumpTarget(jump: Jump, behind: Options, at: Surroundings): SshTarget {
  const own: JumpOptions = typeof jump === 'string' ? parseJump(jump) : jump
  const { transport, user, key, passphrase, agent, config, knownHosts } = behind
  const inherited = {
    ...present({ transport, user, key, agent, config, knownHosts }),
    ...(own.key === undefined ? present({ passphrase }) : {}),
  }
  const options: Options = { ...inherited, ...own }
  const name = `${options.user === undefined ? '' : `${options.user}@`}${own.host}`
  return {
    host: own.host,
    ...loginOf(options, at),
    ...keyIfDefined('password', secretSource(own.password, `SSH password of ${name}`, at)),
    ...keyIfDefined('passphrase', secretSource(options.passphrase, passphraseLabel(options), at)),
    jump: [],
    sudo: false,
    // An inherited `config` does not count as a default, because an OpenSSH configuration cannot override its own path.
    defaulted: missingKeysOf(own).filter((key) => key !== 'config' || inherited.config === undefined),
    inherited: inheritable.filter((key) => own[key] === undefined && inherited[key] !== undefined),
  }
}

const inheritable = ['user', 'key', 'agent', 'knownHosts'] as const

function loginOf(
  options: Options,
  at: Surroundings,
): Pick<SshTarget, 'transport' | 'port' | 'user' | 'key' | 'agent' | 'config' | 'knownHosts'> {
  const path = (text: string): string => localPath(text, at.home, at.folder)
  const files = ['id_ed25519', 'id_ecdsa', 'id_rsa'].map((name) => `~/.ssh/${name}`)
  const config = options.config ?? (at.exists(path('~/.ssh/config')) ? '~/.ssh/config' : false)
  return {
    transport: options.transport ?? 'ssh2',
    port: options.port ?? defaultPorts.ssh,
    user: options.user ?? at.user,
    key: options.key === undefined ? files.map(path).filter((file) => at.exists(file)) : [options.key].flat().map(path),
    agent: agentOf(options.agent, at),
    config: config === false ? false : path(config),
    knownHosts: [options.knownHosts ?? ['~/.ssh/known_hosts', '/etc/ssh/ssh_known_hosts']].flat().map(path),
  }
}

function agentOf(agent: Options['agent'], at: Surroundings): SshTarget['agent'] {
  if (typeof agent === 'string') return localPath(agent, at.home, at.folder)
  if (agent === undefined) return (at.env['SSH_AUTH_SOCK'] ?? '') === '' ? false : 'SSH_AUTH_SOCK'
  return agent && 'SSH_AUTH_SOCK'
}

function sudoOf({ sudo, user }: Options, label: string, at: Surroundings): SshTarget['sudo'] {
  if (sudo === false) return false
  if (sudo === undefined || sudo === true) return sudo === undefined && user === 'root' ? false : {}
  return { ...keyIfDefined('password', secretSource(sudo.password, label, at)) }
}

function passphraseLabel({ key }: Options): string {
  return key === undefined ? 'passphrase of the SSH key' : `passphrase of ${[key].flat().join(', ')}`
}

function missingKeysOf(options: Options): SshKey[] {
  const keys: SshKey[] = ['host', 'port', 'user', 'key', 'agent', 'jump', 'config', 'knownHosts']
  return keys.filter((key) => options[key] === undefined)
}

function keyIfDefined<Key extends string, Value>(key: Key, value: Value | undefined): { [K in Key]?: Value } {
  return (value === undefined ? {} : { [key]: value }) as { [K in Key]?: Value }
}

function present<T extends object>(record: T): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined)) as {
    [Key in keyof T]?: Exclude<T[Key], undefined>
  }
}
