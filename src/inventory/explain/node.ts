import { socketAddressText } from '#base/place-text.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import type { Node, SshKey, SshTarget } from '../model.ts'
import type { Path } from '../schema-keys.ts'
import { explained, plainValues, secretText, explainValues, type Explained } from './entry.ts'
import type { FindOrigin, Origin } from './origin.ts'

/**
 * Lists the values of one node, each with its origin, including those from the inventory's `ssh` and `settings`. The
 * fourth argument of `explained` lists the keys from which a value comes if its own key is missing.
 */
export function explainNode(node: Node, version: string, findOrigin: FindOrigin): Explained[] {
  const nodePath = ['nodes', node.name]
  const address = [...nodePath, 'address']
  const clientAddress = [...nodePath, 'client', 'address']
  const explainEndpoint = (kind: 'peer' | 'client'): Explained[] => {
    const { address: reached, port, alsoListen } = node[kind]
    const listen = alsoListen === undefined ? node[kind].listen : [node[kind].listen, ...alsoListen]
    return [
      explained(findOrigin, [...nodePath, kind, 'address'], reached, [address]),
      explained(findOrigin, [...nodePath, kind, 'port'], port),
      explained(
        findOrigin,
        [...nodePath, kind, 'listen'],
        listen,
        listen === reached ? [[...nodePath, kind, 'address'], address] : [],
      ),
    ]
  }
  // `withProtections` adds the protective flags of etcd that etcd-deploy turns on unless the inventory sets them.
  const settings = Object.entries(withProtections(node.settings, version)).map(([flag, value]) =>
    explained(findOrigin, [...nodePath, 'settings', flag], value, [['settings', flag]]),
  )
  return [
    ...explainEndpoint('peer'),
    ...explainEndpoint('client'),
    explained(findOrigin, [...nodePath, 'client', 'loopback'], node.client.loopback ?? true),
    explained(findOrigin, [...nodePath, 'client', 'advertise'], node.client.advertise, [clientAddress, address]),
    explained(findOrigin, [...nodePath, 'sans'], node.sans),
    ...plainValues(findOrigin, 'node', node, nodePath),
    ...settings,
    ...explainValues(findOrigin, [...nodePath, 'paths'], {
      ...node.paths,
      ...(node.foundData !== undefined && { found: node.foundData }),
    }),
    ...explainSsh(nodePath, node.ssh, findOrigin),
    ...timeouts(nodePath, node, findOrigin),
  ]
}

function explainSsh(nodePath: readonly string[], ssh: SshTarget, findOrigin: FindOrigin): Explained[] {
  const explainSshKey = (key: string, value: Explained['value'], more: Path[] = []): Explained =>
    explained(findOrigin, [...nodePath, 'ssh', key], value, [['ssh', key], ...more], defaultOrigin(ssh, key))
  const { transport, host, port, user, key, agent, jump, knownHosts, config, password, passphrase } = ssh
  return [
    explainSshKey('transport', transport),
    explainSshKey('host', host, [
      [...nodePath, 'address'],
      [...nodePath, 'client', 'address'],
    ]),
    explainSshKey('port', port),
    explainSshKey('user', user),
    explainSshKey('key', key),
    ...(password === undefined ? [] : [explainSshKey('password', secretText(password))]),
    ...(passphrase === undefined ? [] : [explainSshKey('passphrase', secretText(passphrase))]),
    explainSshKey('agent', agent),
    explainSshKey('jump', jump.map(jumpHostText)),
    explainSshKey('config', config),
    explainSshKey('knownHosts', knownHosts),
    explainSshKey('sudo', sudoText(ssh)),
  ]
}

/**
 * The origin of an SSH option that the inventory does not set. `unless` names the OpenSSH configuration file that may
 * still override the value.
 */
function defaultOrigin({ config, agent }: SshTarget, key: string): Origin {
  const overridable: readonly string[] = ['port', 'user', 'key', 'agent', 'jump', 'knownHosts'] satisfies SshKey[]
  const otherwise = config !== false && overridable.includes(key) ? { unless: config } : {}
  if (key === 'agent' && agent !== false) return { kind: 'environment', of: 'SSH_AUTH_SOCK', ...otherwise }
  if (key === 'user' && config === false) return { kind: 'environment', of: 'your user name' }
  return { kind: 'default', ...otherwise }
}

function jumpHostText({ user, host, port }: SshTarget): string {
  return `${user}@${socketAddressText({ address: host, port })}`
}

function sudoText({ sudo }: SshTarget): string | boolean {
  if (sudo === false) return false
  return sudo.password === undefined ? true : `with a password: ${secretText(sudo.password)}`
}

/** In milliseconds, like a number in the inventory. */
function timeouts(
  nodePath: readonly string[],
  { timeouts: { connectMs, commandMs, startMs } }: Node,
  findOrigin: FindOrigin,
) {
  return Object.entries({ connect: connectMs, command: commandMs, start: startMs }).map(([key, ms]) =>
    explained(findOrigin, [...nodePath, 'ssh', 'timeouts', key], ms, [['ssh', 'timeouts', key]]),
  )
}
