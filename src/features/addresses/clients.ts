import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import { clientUrls, isLoopback, isWildcard, listensOf } from '#inventory/network/urls.ts'
import { readClients } from '#observe/clients/read.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Disruption } from '#session/clients/disruption.ts'
import { clientsText, needsText } from '#session/clients/text.ts'
import { moveArgs } from '#session/operation/recorded-places.ts'
import type { Session } from '#session/session.ts'
import { changeArguments } from './change-line.ts'

/**
 * With `change-ip --keep-old`, members serve clients at their old and new endpoints until `change-ip --continue`.
 * Returns these members.
 */
export function membersKeepingOld(record: Pick<OperationRecord, 'args'>): NodeName[] {
  return moveArgs(record).keepsOld ?? []
}

/**
 * The moving members that can keep their old client endpoint: it changes, and their hosts still have the old address.
 */
export function membersAbleToKeepOld(moves: readonly Move[], observed: ObservedState): NodeName[] {
  return moves.filter(movesClients).flatMap(({ node, from }) => {
    const host = reached(observed, node)
    return host !== undefined && absentAddresses(listensOf(from.client), host).length === 0 ? node : []
  })
}

/**
 * Describes the disruption of clients when the old endpoints close. `cluster` has the new addresses. With
 * `offersPause`, it suggests `--keep-old`. Returns undefined if only peer endpoints change.
 */
export function oldEndpointsDisruption(
  cluster: Cluster,
  moves: readonly Move[],
  offersPause: boolean,
): Disruption | undefined {
  if (!moves.some(movesClients)) return undefined
  const urls = cluster.nodes.flatMap((node) => clientUrls(cluster, node)).join(',')
  const args = offersPause ? changeArguments(moves) : undefined
  return {
    what: 'the members will close their old endpoints',
    fix: [`give each client the new endpoints: ${urls}`],
    ...(args && { instead: `to serve both until the clients have moved: ${suggest`change-ip ${args} --keep-old`}` }),
    change: 'endpoints',
    // Selects the client connections that the change would cut.
    affects: ({ member, endpoint }) =>
      moves.some((move) => move.node === member && movesClients(move) && !usesNewEndpoint(move, endpoint)),
  }
}

/** Prints what to do while members serve both endpoints, and which clients still use an old one. */
export async function reportBothEndpoints(
  session: Session,
  moves: readonly Move[],
  keepingOld: readonly NodeName[],
): Promise<void> {
  const { cluster, emit } = session
  const note = (message: string): void => emit({ type: 'note', message })
  const { connections, unread } = await readClients(session)
  const usesOldEndpoint = oldEndpointsDisruption(cluster, moves, false)?.affects ?? (() => false)
  const clientsAtOld = [...new Set(connections.filter(usesOldEndpoint).map(({ address }) => address))]
  note(`a client must also load the change: ${needsText(cluster, 'endpoints')}`)
  if (unread.connections.length > 0) note(`the clients of ${unread.connections.join(', ')} are unknown`)
  if (clientsAtOld.length > 0)
    note(
      `still at an old endpoint: ${clientsText(cluster, clientsAtOld, connections)}; to check again: ${suggest`change-ip`}`,
    )
  note(`until the end, ${keepingOld.join(', ')} cannot start without the old address`)
  note(`once every client has moved: ${suggest`change-ip --continue`}`)
}

function movesClients({ from: { client: from }, to: { client: to } }: Move): boolean {
  return from.port !== to.port || from.advertise.some((address) => !to.advertise.includes(address))
}

/**
 * Whether a connection uses the new client endpoint. It does not show the DNS name that the client has used, so with a
 * wildcard listener any address but the old one counts.
 */
function usesNewEndpoint(
  { from, to: { client } }: Move,
  { address, port }: { address: string; port: number },
): boolean {
  const isAt = (endpoint: Move['to']['client']): boolean =>
    [...endpoint.advertise, ...listensOf(endpoint)].includes(address)
  const mayUseDnsName = listensOf(client).some(isWildcard) && !isAt(from.client)
  return port === client.port && (isLoopback(address) || isAt(client) || mayUseDnsName)
}
