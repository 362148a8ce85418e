import { placeText } from '#base/place-text.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import type { Node, SshKey, SshTarget } from '../model.ts'
import type { Path } from '../schema-keys.ts'
import { explained, plainValues, secretText, values, type Explained } from './entry.ts'
import type { FindOrigin, Origin } from './origin.ts'

/** Explains the values of one node, including those from the inventory's `ssh` and `settings`. */
export function explainNode(node: Node, version: string, find: FindOrigin): Explained[] {
  const at = ['nodes', node.name]
  const address = [...at, 'address']
  const clientAddress = [...at, 'client', 'address']
  const end = (kind: 'peer' | 'client'): Explained[] => {
    const { address: reached, port, alsoListen } = node[kind]
    const listen = alsoListen === undefined ? node[kind].listen : [node[kind].listen, ...alsoListen]
    return [
      explained(find, [...at, kind, 'address'], reached, [address]),
      explained(find, [...at, kind, 'port'], port),
      explained(find, [...at, kind, 'listen'], listen, listen === reached ? [[...at, kind, 'address'], address] : []),
    ]
  }
  const settings = Object.entries(withProtections(node.settings, version)).map(([flag, value]) =>
    explained(find, [...at, 'settings', flag], value, [['settings', flag]]),
  )
  return [
    ...end('peer'),
    ...end('client'),
    explained(find, [...at, 'client', 'loopback'], node.client.loopback ?? true),
    explained(find, [...at, 'client', 'advertise'], node.client.advertise, [clientAddress, address]),
    explained(find, [...at, 'sans'], node.sans),
    ...plainValues(find, 'node', node, at),
    ...settings,
    ...values(find, [...at, 'paths'], {
      ...node.paths,
      ...(node.foundData !== undefined && { found: node.foundData }),
    }),
    ...login(at, node.ssh, find),
    ...timeouts(at, node, find),
  ]
}

function login(at: readonly string[], ssh: SshTarget, find: FindOrigin): Explained[] {
  const one = (key: string, value: Explained['value'], more: Path[] = []): Explained =>
    explained(find, [...at, 'ssh', key], value, [['ssh', key], ...more], defaultOrigin(ssh, key))
  const { transport, host, port, user, key, agent, jump, knownHosts, config, password, passphrase } = ssh
  return [
    one('transport', transport),
    one('host', host, [
      [...at, 'address'],
      [...at, 'client', 'address'],
    ]),
    one('port', port),
    one('user', user),
    one('key', key),
    ...(password === undefined ? [] : [one('password', secretText(password))]),
    ...(passphrase === undefined ? [] : [one('passphrase', secretText(passphrase))]),
    one('agent', agent),
    one('jump', jump.map(hop)),
    one('config', config),
    one('knownHosts', knownHosts),
    one('sudo', sudoText(ssh)),
  ]
}

/** The origin of an option that the inventory does not set. The OpenSSH configuration overrides the default. */
function defaultOrigin({ config, agent }: SshTarget, key: string): Origin {
  const overridable: readonly string[] = ['port', 'user', 'key', 'agent', 'jump', 'knownHosts'] satisfies SshKey[]
  const otherwise = config !== false && overridable.includes(key) ? { unless: config } : {}
  if (key === 'agent' && agent !== false) return { kind: 'environment', of: 'SSH_AUTH_SOCK', ...otherwise }
  if (key === 'user' && config === false) return { kind: 'environment', of: 'your user name' }
  return { kind: 'default', ...otherwise }
}

function hop({ user, host, port }: SshTarget): string {
  return `${user}@${placeText({ address: host, port })}`
}

function sudoText({ sudo }: SshTarget): string | boolean {
  if (sudo === false) return false
  return sudo.password === undefined ? true : `with a password: ${secretText(sudo.password)}`
}

/** In milliseconds, like a number in the inventory. */
function timeouts(at: readonly string[], { timeouts: { connectMs, commandMs, startMs } }: Node, find: FindOrigin) {
  return Object.entries({ connect: connectMs, command: commandMs, start: startMs }).map(([key, ms]) =>
    explained(find, [...at, 'ssh', 'timeouts', key], ms, [['ssh', 'timeouts', key]]),
  )
}
