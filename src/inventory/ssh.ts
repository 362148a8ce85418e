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

type LoginOptions = Omit<SshOptions, 'concurrency' | 'timeouts'>

/** Resolves the SSH options of a node: its own ones, then those for all nodes, then OpenSSH's defaults. */
export function sshTarget(
  node: string,
  address: string,
  commonOptions: LoginOptions,
  nodeOptions: LoginOptions,
  environment: Surroundings,
): SshTarget {
  const options = { ...commonOptions, ...nodeOptions }
  const user = options.user ?? environment.user
  // The CLI asks once for all secrets with the same label, so only a node's own secret has the node in its label.
  const label = (what: string, key: 'password' | 'passphrase' | 'sudo') =>
    nodeOptions[key] === undefined ? what : `${what} on ${node}`
  const passwordLabel = options.user === undefined ? 'SSH password' : `SSH password of ${user}`
  const target = {
    host: options.host ?? address,
    ...loginOf(options, environment),
    ...keyIfDefined('password', secretSource(options.password, label(passwordLabel, 'password'), environment)),
    ...keyIfDefined(
      'passphrase',
      secretSource(options.passphrase, label(passphraseLabel(options), 'passphrase'), environment),
    ),
    sudo: sudoOf(options, label(`sudo password of ${user}`, 'sudo'), environment),
    // The options that the inventory does not set. Only for these may the OpenSSH configuration supply a value later.
    defaulted: missingKeysOf(options),
  }
  const jumps = options.jump === undefined || options.jump === false ? [] : [options.jump].flat()
  return { ...target, jump: jumps.map((jump) => jumpTarget(jump, options, environment)) }
}

/** A jump host inherits missing options from the host behind it, unless its own OpenSSH configuration sets them. */
function jumpTarget(jump: Jump, behind: LoginOptions, environment: Surroundings): SshTarget {
  const jumpOptions: JumpOptions = typeof jump === 'string' ? parseJump(jump) : jump
  const { transport, user, key, passphrase, agent, config, knownHosts } = behind
  const inherited = {
    ...withoutUndefined({ transport, user, key, agent, config, knownHosts }),
    ...(jumpOptions.key === undefined ? withoutUndefined({ passphrase }) : {}),
  }
  const options: LoginOptions = { ...inherited, ...jumpOptions }
  const name = `${options.user === undefined ? '' : `${options.user}@`}${jumpOptions.host}`
  return {
    host: jumpOptions.host,
    ...loginOf(options, environment),
    ...keyIfDefined('password', secretSource(jumpOptions.password, `SSH password of ${name}`, environment)),
    ...keyIfDefined('passphrase', secretSource(options.passphrase, passphraseLabel(options), environment)),
    jump: [],
    sudo: false,
    // Inherited options count as `defaulted`, so that the OpenSSH configuration can override them. The exception is
    // `config`, the path of that configuration itself.
    defaulted: missingKeysOf(jumpOptions).filter((key) => key !== 'config' || inherited.config === undefined),
    inherited: inheritable.filter((key) => jumpOptions[key] === undefined && inherited[key] !== undefined),
  }
}

const inheritable = ['user', 'key', 'agent', 'knownHosts'] as const

function loginOf(
  options: LoginOptions,
  environment: Surroundings,
): Pick<SshTarget, 'transport' | 'port' | 'user' | 'key' | 'agent' | 'config' | 'knownHosts'> {
  const path = (text: string): string => localPath(text, environment.home, environment.folder)
  const defaultKeyFiles = ['id_ed25519', 'id_ecdsa', 'id_rsa'].map((name) => `~/.ssh/${name}`)
  const config = options.config ?? (environment.exists(path('~/.ssh/config')) ? '~/.ssh/config' : false)
  return {
    transport: options.transport ?? 'ssh2',
    port: options.port ?? defaultPorts.ssh,
    user: options.user ?? environment.user,
    key:
      options.key === undefined
        ? defaultKeyFiles.map(path).filter((file) => environment.exists(file))
        : [options.key].flat().map(path),
    agent: agentOf(options.agent, environment),
    config: config === false ? false : path(config),
    knownHosts: [options.knownHosts ?? ['~/.ssh/known_hosts', '/etc/ssh/ssh_known_hosts']].flat().map(path),
  }
}

function agentOf(agent: LoginOptions['agent'], environment: Surroundings): SshTarget['agent'] {
  if (typeof agent === 'string') return localPath(agent, environment.home, environment.folder)
  if (agent === undefined) return (environment.env['SSH_AUTH_SOCK'] ?? '') === '' ? false : 'SSH_AUTH_SOCK'
  // `agent: true` means the agent whose socket is in `SSH_AUTH_SOCK`.
  return agent && 'SSH_AUTH_SOCK'
}

function sudoOf({ sudo, user }: LoginOptions, label: string, environment: Surroundings): SshTarget['sudo'] {
  if (sudo === false) return false
  // `{}` means sudo without a password. That is the default, unless the inventory logs in as root.
  if (sudo === undefined || sudo === true) return sudo === undefined && user === 'root' ? false : {}
  return { ...keyIfDefined('password', secretSource(sudo.password, label, environment)) }
}

function passphraseLabel({ key }: LoginOptions): string {
  return key === undefined ? 'passphrase of the SSH key' : `passphrase of ${[key].flat().join(', ')}`
}

function missingKeysOf(options: LoginOptions): SshKey[] {
  const keys: SshKey[] = ['host', 'port', 'user', 'key', 'agent', 'jump', 'config', 'knownHosts']
  return keys.filter((key) => options[key] === undefined)
}

function keyIfDefined<Key extends string, Value>(key: Key, value: Value | undefined): { [K in Key]?: Value } {
  return (value === undefined ? {} : { [key]: value }) as { [K in Key]?: Value }
}

function withoutUndefined<T extends object>(record: T): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined)) as {
    [Key in keyof T]?: Exclude<T[Key], undefined>
  }
}
