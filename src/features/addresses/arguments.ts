import { statSync } from 'node:fs'

import { DeployError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { decodeText } from '#base/text-file.ts'
import { readUserFileSync } from '#base/user-file.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Cluster, Endpoints, Node, NodeName } from '#inventory/model.ts'
import {
  addressesOf,
  onlyEndpoints,
  sameEndpoints,
  endpointsAfterMove,
  type Move,
  type RequestedMove,
} from '#inventory/move.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'

/** The arguments and options of `change-ip` that name new addresses or ports. */
export interface AddressArguments {
  node?: string | undefined
  address?: string | undefined
  map?: string
  peer?: string
  client?: string
  peerPort?: number
  clientPort?: number
}

/** Returns all endpoints that a node may have now, such as those in the inventory and in its host's settings. */
export type KnownEndpoints = (node: Node) => readonly Endpoints[]

/**
 * Parses the arguments of `change-ip` into one wish for each node. A wish has only what the user has typed, such as a
 * new port; `movesOf` completes it. Returns none without such arguments, as when the command resumes a change.
 */
export function requestedMovesOf(
  asked: AddressArguments,
  cluster: Cluster,
  knownEndpoints: KnownEndpoints,
): RequestedMove[] {
  if (asked.map !== undefined) {
    if (asked.node !== undefined) throw usageError('--map already selects the members: omit the name')
    return mappedWishes(asked.map, cluster, knownEndpoints)
  }
  const { node, address, peer, client, peerPort, clientPort } = asked
  if (node === undefined) {
    if ([peer, client, peerPort, clientPort].some((each) => each !== undefined))
      throw usageError(`name the member: ${suggest`change-ip NODE …`}`)
    return []
  }
  const { name } = nodeNamed(cluster, node)
  const wish = {
    node: name,
    ...optionalAddress('address', address),
    ...optionalAddress('peer', peer),
    ...optionalAddress('client', client),
    ...(peerPort === undefined ? {} : { peerPort }),
    ...(clientPort === undefined ? {} : { clientPort }),
  }
  // Only `node` is set, so the user has named nothing to change.
  if (Object.keys(wish).length === 1)
    throw usageError(
      `name the new address or port of ${name}: ${suggest`change-ip ${name} ADDRESS`}, or --peer, --client, --peer-port, --client-port`,
    )
  return [wish]
}

/**
 * Completes each wish to a move, which has all old and new endpoints of the member. Omits members that already have the
 * desired endpoints.
 */
export function movesOf(
  cluster: Cluster,
  wishes: readonly RequestedMove[],
  presentEndpoints: (node: Node) => Endpoints,
): Move[] {
  return wishes
    .map((wish) => {
      const before = onlyEndpoints(presentEndpoints(nodeNamed(cluster, wish.node)))
      return { node: wish.node, from: before, to: endpointsAfterMove(before, wish) }
    })
    .filter((move) => !sameEndpoints(move.from, move.to))
}

function optionalAddress<K extends string>(key: K, address: string | undefined): Partial<Record<K, string>> {
  return address === undefined ? {} : ({ [key]: checked(address) } as Record<K, string>)
}

function checked(address: string): string {
  const problem = addressProblem(address)
  if (problem !== undefined) throw usageError(problem)
  return canonicalAddress(address)
}

/** `text` is `OLD=NEW,OLD=NEW`, or the path of a file with one pair in each line, where `#` begins a comment. */
function mappedWishes(text: string, cluster: Cluster, knownEndpoints: KnownEndpoints): RequestedMove[] {
  const wishes = new Map<NodeName, Map<string, string>>()
  for (const [oldNameOrAddress, newAddress] of pairs(text)) {
    const old = canonicalAddress(oldNameOrAddress)
    const nodes = cluster.nodes.filter(
      (node) =>
        node.name === oldNameOrAddress ||
        knownEndpoints(node).some((nodeEndpoints) => addressesOf(nodeEndpoints).includes(old)),
    )
    // If the command is repeated after its end, members already have their new addresses.
    const hasMoved = cluster.nodes.some((node) =>
      knownEndpoints(node).some((nodeEndpoints) => addressesOf(nodeEndpoints).includes(canonicalAddress(newAddress))),
    )
    if (nodes.length === 0 && hasMoved) continue
    if (nodes.length === 0) {
      const all = cluster.nodes.map(({ name, peer }) => `${peer.address} (${name})`).join(', ')
      throw usageError(`--map: no member is at ${oldNameOrAddress}`, `the members' addresses are ${all}`)
    }
    for (const node of nodes) {
      const newByOld = wishes.get(node.name) ?? new Map<string, string>()
      const earlierNewAddress = newByOld.get(node.name === oldNameOrAddress ? node.peer.address : old)
      if (earlierNewAddress !== undefined && earlierNewAddress !== canonicalAddress(newAddress))
        throw usageError(
          `--map: ${oldNameOrAddress} has two new addresses, ${earlierNewAddress} and ${newAddress}`,
          'list each old address once',
        )
      wishes.set(node.name, newByOld.set(node.name === oldNameOrAddress ? node.peer.address : old, checked(newAddress)))
    }
  }
  return [...wishes].map(([node, replace]) => ({ node, replace }))
}

function pairs(text: string): [string, string][] {
  const lines = text.includes('=') && !isFile(text) ? text.split(',') : readMap(text).split(/[\r\n,]/)
  const entries = lines.map((line) => line.replace(/#.*/, '').trim()).filter((line) => line !== '')
  // An empty map would count as no arguments, and the command would resume an operation or apply the inventory's edits.
  if (entries.length === 0) throw usageError(`--map: ${text} contains no addresses`, 'write one OLD=NEW in each line')
  return entries.map((line) => {
    const [before, after, ...rest] = line.split(/\s*=\s*|\s+/)
    if (before === undefined || after === undefined || after === '' || rest.length > 0)
      throw usageError(`--map: "${line}" is not OLD=NEW`)
    return [before, after]
  })
}

function readMap(path: string): string {
  try {
    return decodeText(readUserFileSync(path, { what: '--map', maxMiB: 1 }), path)
  } catch (error) {
    if (error instanceof DeployError) throw error
    throw usageError(`--map: ${path} is neither OLD=NEW nor a file that can be read`, (error as Error).message)
  }
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true
}
