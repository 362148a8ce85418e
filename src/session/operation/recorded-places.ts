import * as z from 'zod'

import { placeText } from '#base/place-text.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName, SshTarget, Endpoints } from '#inventory/model.ts'
import { placesOf, type Move } from '#inventory/move.ts'
import { memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { argumentsReader, ownObject } from './arguments.ts'

/** The arguments of `change-ip`. `member replace` has `moves` too. */
export const moveArgs = argumentsReader({
  moves: z.array(ownObject<Move>()),
  keepsOld: z.array(z.string()),
  /** The name of the copies of the data, if the operation restores the quorum. */
  copy: z.string(),
})

/** Reads the old and new addresses from a record. The inventory may contain only the new ones. */
export function movesRecorded(record: Pick<OperationRecord, 'args'>): Move[] {
  return moveArgs(record).moves ?? []
}

/** Returns all SSH addresses of the hosts that move. */
export function reachedAt(cluster: Cluster, moves: readonly Move[]): Map<NodeName, readonly SshTarget[]> {
  return new Map(
    cluster.nodes.flatMap((node) => {
      const move = moves.find((each) => each.node === node.name)
      return move === undefined ? [] : [[node.name, placesOf(node.ssh, move)] as const]
    }),
  )
}

/** Reports a node whose addresses in the inventory match none of those in the record. */
export function placeDiffers(cluster: Cluster, name: string, ...places: readonly Endpoints[]): string[] {
  if (places.length === 0) return []
  const node = cluster.nodes.find((each) => each.name === name)
  if (node === undefined) return [`the record is for ${name}, which is not in the inventory`]
  // If code computes the inventory, the user may have edited only one of the two addresses.
  const isKnown = (kind: 'peer' | 'client'): boolean =>
    places.some((place) => place[kind].address === node[kind].address && place[kind].port === node[kind].port)
  if (isKnown('peer') && isKnown('client')) return []
  const known = [...new Set(places.map(placesText))].join(' or ')
  return [`the record has ${name} at ${known}, the inventory at ${placesText(node)}`]
}

/** Reports a recorded member that has another name in the inventory. */
export function ownerDiffers(cluster: Cluster, name: string, id: string, observed: ObservedState): string[] {
  return cluster.nodes
    .filter((node) => node.name !== name && id !== '' && memberOfNode(cluster, node.name, observed)?.id === id)
    .map((node) => `the record has member ${id} as ${name}, but the inventory has it as ${node.name}`)
}

function placesText({ peer, client }: Endpoints): string {
  const places = [peer, client].map((each) => placeText(each))
  return peer.address === client.address ? `${peer.address} (ports ${peer.port}, ${client.port})` : places.join(' and ')
}
