import type { NodeOptions } from '../define.ts'
import type { ClientEndpoint, Endpoints } from '../model.ts'
import { addressesOf, type Move } from '../move.ts'
import { canonicalAddress } from '../network/address.ts'
import { defaultListen, endpoint } from '../network/endpoint.ts'
import { isLoopbackHost, isWildcard, listensOf } from '../network/urls.ts'
import { defaultPorts } from '../rules/addresses.ts'
import { schema } from '../schema.ts'
import type { InventoryEdit } from './edit.ts'
import type { Key } from './find-value.ts'

/**
 * Returns the edits of the inventory file for a member that moves to other addresses or ports. They replace its old
 * address everywhere. `raw` is the object that the file exports, before defaults are filled in.
 */
export function moveEdits(raw: unknown, move: Move): InventoryEdit[] {
  const inventory = schema.parse(raw)
  const node = inventory.nodes[move.node]
  if (node === undefined) return []
  const { to } = move
  const successor = successors(move)
  const parentPath = ['nodes', move.node]
  const address = movedAddress(node, to, successor)
  const others = Object.entries(inventory.nodes).flatMap(([name, each]) => (name === move.node ? [] : [each]))
  // `tls.sans` applies to all nodes, so an old address stays there if another node still uses it.
  const usedByOthers = new Set(others.flatMap(namesOf).map(canonicalAddress))
  const sharedSuccessor = new Map([...successor].filter(([old]) => !usedByOthers.has(old)))
  return [
    ...(address === undefined ? [] : setValue([...parentPath, 'address'], node.address, address)),
    ...endpointEdits(parentPath, node, 'peer', address, to),
    ...endpointEdits(parentPath, node, 'client', address, to),
    ...advertiseEdits([...parentPath, 'client', 'advertise'], node.client?.advertise, to.client),
    ...replaceNames([...parentPath, 'sans'], node.sans, successor),
    ...(node.ssh?.host === undefined ? [] : replaceName([...parentPath, 'ssh', 'host'], node.ssh.host, successor)),
    ...replaceNames(['tls', 'sans'], inventory.tls?.sans, sharedSuccessor),
    // The common `ssh.host` moves too if only this node uses it.
    ...(inventory.ssh?.host !== undefined && others.every(({ ssh }) => ssh?.host !== undefined)
      ? replaceName(['ssh', 'host'], inventory.ssh.host, successor)
      : []),
  ]
}

type Successors = ReadonlyMap<string, string>

/** Maps each address that the node no longer uses at all to the one that replaces it. */
function successors({ from, to }: Move): Successors {
  const stillUsed = new Set(addressesOf(to))
  const pairs = [
    [from.client.address, to.client.address],
    [from.peer.address, to.peer.address],
    ...listensOf(from.client).map((each, index) => [each, listensOf(to.client)[index] ?? to.client.listen]),
    ...listensOf(from.peer).map((each, index) => [each, listensOf(to.peer)[index] ?? to.peer.listen]),
    ...from.client.advertise.map((each, index) => [each, to.client.advertise[index] ?? to.client.address]),
  ] as [string, string][]
  const replaced = pairs.filter(
    ([old, next]) => !stillUsed.has(old) && !existsOnEveryHost(old) && !existsOnEveryHost(next),
  )
  // If an old address has several successors, the first pair wins, because a Map keeps the last entry of a key. The
  // client address is listed first, as it is also the one that people use to reach the host.
  return new Map(replaced.toReversed())
}

function namesOf({ address, peer, client, sans = [] }: NodeOptions): string[] {
  const all = [address, peer?.address, peer?.listen, client?.address, client?.listen, client?.advertise, sans]
  return all.flat().filter((each) => each !== undefined)
}

/** Loopback and wildcard addresses exist on every host, so a move never replaces them. */
function existsOnEveryHost(address: string): boolean {
  return isWildcard(address) || isLoopbackHost(address)
}

/**
 * Returns the new value of the node's `address`, the default for its peer and client addresses. It stays the same if
 * peers or clients still use it. Otherwise it follows an endpoint that has no address of its own.
 */
function movedAddress({ address, peer, client }: NodeOptions, to: Endpoints, successor: Successors) {
  if (address === undefined) return undefined
  const current = canonicalAddress(address)
  if (current === to.peer.address || current === to.client.address) return current
  if (client?.address === undefined) return to.client.address
  if (peer?.address === undefined) return to.peer.address
  return successor.get(current) ?? current
}

/**
 * Edits the node's `peer` or `client`. `inherited` is the node's new `address`, which applies if the endpoint has none.
 */
function endpointEdits(
  parentPath: readonly Key[],
  node: NodeOptions,
  kind: 'peer' | 'client',
  inherited: string | undefined,
  to: Endpoints,
): InventoryEdit[] {
  const current = node[kind] ?? {}
  const { address, port, listen } = to[kind]
  return [
    ...setValue([...parentPath, kind, 'address'], current.address, address, inherited),
    ...setValue([...parentPath, kind, 'port'], current.port, port, defaultPorts[kind]),
    ...(Array.isArray(current.listen)
      ? replaceNames(
          [...parentPath, kind, 'listen'],
          current.listen,
          new Map(listensOf(endpoint(node, kind)).map((old, index) => [old, listensOf(to[kind])[index] ?? listen])),
        )
      : setValue([...parentPath, kind, 'listen'], current.listen, listen, defaultListen(address))),
  ]
}

function advertiseEdits(
  parentPath: readonly Key[],
  current: string | string[] | undefined,
  { address, advertise }: ClientEndpoint,
): InventoryEdit[] {
  const [first = address] = advertise
  // `advertise` is a string or a list. A single address does not turn it into a list.
  if (!Array.isArray(current) && advertise.length === 1) return setValue(parentPath, current, first, address)
  const list = Array.isArray(current) ? current : []
  return advertise.flatMap((each, index) => setValue([...parentPath, index], list[index], each))
}

function replaceNames(
  parentPath: readonly Key[],
  names: readonly string[] | undefined,
  successor: Successors,
): InventoryEdit[] {
  return (names ?? []).flatMap((name, index) => replaceName([...parentPath, index], name, successor))
}

function replaceName(path: readonly Key[], name: string, successor: Successors): InventoryEdit[] {
  return setValue(path, name, successor.get(canonicalAddress(name)) ?? canonicalAddress(name))
}

/** Returns the edit that sets a key, or none if it has the value already. A missing key has the value `byDefault`. */
function setValue<Value extends string | number>(
  path: readonly Key[],
  from: Value | undefined,
  to: Value,
  byDefault?: Value,
): InventoryEdit[] {
  if (from === undefined) return to === byDefault ? [] : [{ path, to }]
  const current = typeof from === 'string' ? canonicalAddress(from) : from
  return current === to ? [] : [{ path, from, to }]
}
