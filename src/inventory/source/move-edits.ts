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

/** Returns the edits that replace a member's old address everywhere. `raw` is the export of the inventory's file. */
export function moveEdits(raw: unknown, move: Move): InventoryEdit[] {
  const inventory = schema.parse(raw)
  const node = inventory.nodes[move.node]
  if (node === undefined) return []
  const { to } = move
  const successor = successors(move)
  const at = ['nodes', move.node]
  const address = movedAddress(node, to, successor)
  const others = Object.entries(inventory.nodes).flatMap(([name, each]) => (name === move.node ? [] : [each]))
  const usedByOthers = new Set(others.flatMap(namesOf).map(canonicalAddress))
  const unused = new Map([...successor].filter(([old]) => !usedByOthers.has(old)))
  return [
    ...(address === undefined ? [] : setValue([...at, 'address'], node.address, address)),
    ...endpointEdits(at, node, 'peer', address, to),
    ...endpointEdits(at, node, 'client', address, to),
    ...advertiseEdits([...at, 'client', 'advertise'], node.client?.advertise, to.client),
    ...replaceNames([...at, 'sans'], node.sans, successor),
    ...(node.ssh?.host === undefined ? [] : replaceName([...at, 'ssh', 'host'], node.ssh.host, successor)),
    ...replaceNames(['tls', 'sans'], inventory.tls?.sans, unused),
    // The common `ssh.host` moves too if only this node uses it.
    ...(inventory.ssh?.host !== undefined && others.every(({ ssh }) => ssh?.host !== undefined)
      ? replaceName(['ssh', 'host'], inventory.ssh.host, successor)
      : []),
  ]
}

type Successors = ReadonlyMap<string, string>

/** Maps each address that the node no longer uses at all to the one that replaces it. */
function successors({ from, to }: Move): Successors {
  const stays = new Set(addressesOf(to))
  const pairs = [
    [from.client.address, to.client.address],
    [from.peer.address, to.peer.address],
    ...listensOf(from.client).map((each, index) => [each, listensOf(to.client)[index] ?? to.client.listen]),
    ...listensOf(from.peer).map((each, index) => [each, listensOf(to.peer)[index] ?? to.peer.listen]),
    ...from.client.advertise.map((each, index) => [each, to.client.advertise[index] ?? to.client.address]),
  ] as [string, string][]
  const left = pairs.filter(([old, next]) => !stays.has(old) && !isEverywhere(old) && !isEverywhere(next))
  // The first pair for an old address wins, so the client address comes first: people use that one too.
  return new Map(left.toReversed())
}

function namesOf({ address, peer, client, sans = [] }: NodeOptions): string[] {
  const all = [address, peer?.address, peer?.listen, client?.address, client?.listen, client?.advertise, sans]
  return all.flat().filter((each) => each !== undefined)
}

/** Loopback and wildcard addresses exist on every host, so a move never replaces them. */
function isEverywhere(address: string): boolean {
  return isWildcard(address) || isLoopbackHost(address)
}

/** Returns the new value of the node's `address`. It stays the same if peers or clients still use it. */
function movedAddress({ address, peer, client }: NodeOptions, to: Endpoints, successor: Successors) {
  if (address === undefined) return undefined
  const now = canonicalAddress(address)
  if (now === to.peer.address || now === to.client.address) return now
  if (client?.address === undefined) return to.client.address
  if (peer?.address === undefined) return to.peer.address
  return successor.get(now) ?? now
}

function endpointEdits(
  at: readonly Key[],
  node: NodeOptions,
  kind: 'peer' | 'client',
  inherited: string | undefined,
  to: Endpoints,
): InventoryEdit[] {
  const now = node[kind] ?? {}
  const { address, port, listen } = to[kind]
  return [
    ...setValue([...at, kind, 'address'], now.address, address, inherited),
    ...setValue([...at, kind, 'port'], now.port, port, defaultPorts[kind]),
    ...(Array.isArray(now.listen)
      ? replaceNames(
          [...at, kind, 'listen'],
          now.listen,
          new Map(listensOf(endpoint(node, kind)).map((old, index) => [old, listensOf(to[kind])[index] ?? listen])),
        )
      : setValue([...at, kind, 'listen'], now.listen, listen, defaultListen(address))),
  ]
}

function advertiseEdits(
  at: readonly Key[],
  now: string | string[] | undefined,
  { address, advertise }: ClientEndpoint,
): InventoryEdit[] {
  const [first = address] = advertise
  if (!Array.isArray(now) && advertise.length === 1) return setValue(at, now, first, address)
  const list = Array.isArray(now) ? now : []
  return advertise.flatMap((each, index) => setValue([...at, index], list[index], each))
}

function replaceNames(
  at: readonly Key[],
  names: readonly string[] | undefined,
  successor: Successors,
): InventoryEdit[] {
  return (names ?? []).flatMap((name, index) => replaceName([...at, index], name, successor))
}

function replaceName(path: readonly Key[], name: string, successor: Successors): InventoryEdit[] {
  return setValue(path, name, successor.get(canonicalAddress(name)) ?? canonicalAddress(name))
}

/** No edit if the value is already right. `byDefault`: the value if the key is missing. */
function setValue<Value extends string | number>(
  path: readonly Key[],
  from: Value | undefined,
  to: Value,
  byDefault?: Value,
): InventoryEdit[] {
  if (from === undefined) return to === byDefault ? [] : [{ path, to }]
  const now = typeof from === 'string' ? canonicalAddress(from) : from
  return now === to ? [] : [{ path, from, to }]
}
