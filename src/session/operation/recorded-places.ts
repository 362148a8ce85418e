import * as z from 'zod'

import { socketAddressText } from '#base/place-text.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName, SshTarget, Endpoints } from '#inventory/model.ts'
import { sshTargetsDuringMove, type Move } from '#inventory/move.ts'
import { memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { argumentsReader, trustedObject } from './arguments.ts'

/**
 * Reads the arguments in the operation record of `change-ip`. A move is a node with its old and its new addresses.
 * `member replace` has `moves` too.
 */
export const moveArgs = argumentsReader({
  moves: z.array(trustedObject<Move>()),
  keepsOld: z.array(z.string()),
  /** The name of the copies of the data, if the operation restores the quorum. */
  copy: z.string(),
})

/** Reads the old and new addresses from a record. The inventory may contain only the new ones. */
export function movesRecorded(record: Pick<OperationRecord, 'args'>): Move[] {
  return moveArgs(record).moves ?? []
}

/** Returns all SSH addresses of the hosts that move. */
export function sshTargetsOfMoves(cluster: Cluster, moves: readonly Move[]): Map<NodeName, readonly SshTarget[]> {
  return new Map(
    cluster.nodes.flatMap((node) => {
      const move = moves.find((each) => each.node === node.name)
      return move === undefined ? [] : [[node.name, sshTargetsDuringMove(node.ssh, move)] as const]
    }),
  )
}

/** Reports a node whose addresses in the inventory match none of those in the record. */
export function addressDifferences(cluster: Cluster, name: string, ...endpoints: readonly Endpoints[]): string[] {
  if (endpoints.length === 0) return []
  const node = cluster.nodes.find((each) => each.name === name)
  if (node === undefined) return [`the record is for ${name}, which is not in the inventory`]
  // If code computes the inventory, the user may have edited only one of the two addresses.
  const isKnown = (kind: 'peer' | 'client'): boolean =>
    endpoints.some(
      (endpoint) => endpoint[kind].address === node[kind].address && endpoint[kind].port === node[kind].port,
    )
  if (isKnown('peer') && isKnown('client')) return []
  const known = [...new Set(endpoints.map(endpointsText))].join(' or ')
  return [`the record has ${name} at ${known}, the inventory at ${endpointsText(node)}`]
}

/** Reports a recorded member that has another name in the inventory. */
export function ownerDiffers(cluster: Cluster, name: string, id: string, observed: ObservedState): string[] {
  return cluster.nodes
    .filter((node) => node.name !== name && id !== '' && memberOfNode(cluster, node.name, observed)?.id === id)
    .map((node) => `the record has member ${id} as ${name}, but the inventory has it as ${node.name}`)
}

function endpointsText({ peer, client }: Endpoints): string {
  const endpoints = [peer, client].map((each) => socketAddressText(each))
  return peer.address === client.address
    ? `${peer.address} (ports ${peer.port}, ${client.port})`
    : endpoints.join(' and ')
}
