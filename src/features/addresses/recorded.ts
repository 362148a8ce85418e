import type { OperationRecord } from '../../engine/operation.ts'
import type { Cluster, Endpoints } from '../../inventory/model.ts'
import { sameEndpoints, wished, type Move } from '../../inventory/move.ts'
import { endpointsOn } from '../../observe/configured-endpoints.ts'
import { memberList } from '../../observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '../../observe/state.ts'
import {
  finishLine,
  nothingChanged,
  withoutHosts,
  withoutMemberList,
  type Progress,
  type RecordedOperation,
} from '../../session/operation/recorded.ts'
import { movesRecorded, placeDiffers } from '../../session/operation/recorded-places.ts'
import { changingAddresses } from './stages.ts'
import { recoveryProbe } from './probe.ts'

/** If the record has a name for copies of the data, the operation also recovers the cluster from a lost quorum. */
export const recordedAddressChange = {
  stages: async ({ args }) => {
    const { changeIp, recoverAddresses } = await import('../../../playbooks/change-ip.ts')
    const { copy } = args
    const running = changingAddresses(movesRecorded({ args }))
    if (typeof copy !== 'string') return { stages: changeIp.stages, running }
    return { stages: recoverAddresses({ copy }).stages, running: { ...running, probes: [recoveryProbe] } }
  },
  progress: movesOf,
  differences: (cluster, record) =>
    movesRecorded(record).flatMap(({ node, from, to }) => placeDiffers(cluster, node, from, to)),
} satisfies RecordedOperation

function movesOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const moves = movesRecorded(operation)
  const isRecovery = operation.args['copy'] !== undefined
  const members = memberList(observed)
  const moved = moves.filter(({ node, from, to }) => {
    const on = reached(observed, node)
    const current = on && endpointsOn(cluster, on)
    const urls = members?.filter(({ name }) => name === node).flatMap(({ peerUrls }) => peerUrls) ?? []
    const isKnownThere = peerHost(from) !== peerHost(to) && urls.some((url) => new URL(url).host === peerHost(to))
    return isKnownThere || (current !== undefined && sameEndpoints(current, to))
  })
  const isRedirected = reachedHosts(observed).some(([, { recovery }]) => (recovery?.chains.length ?? 0) > 0)
  if (moved.length > 0 || isRedirected) {
    const names = moved.map(({ node }) => node).join(', ')
    const why = moved.length > 0 ? `${names} uses the new address already` : 'hosts redirect the old addresses already'
    const back = isRecovery ? [] : [`or move back: ${changeBackLine(moves)}`]
    return { kind: 'changed', why, next: [finishLine(operation), ...back] }
  }
  const absent = moves.map(({ node }) => node).filter((name) => reached(observed, name) === undefined)
  if (absent.length > 0) return withoutHosts(cluster, absent, observed)
  return members === undefined && !isRecovery ? withoutMemberList(operation) : nothingChanged
}

/** Returns the command that gives the members their old addresses back, or the steps if no single command can do that. */
export function changeBackLine(moves: readonly Move[]): string {
  const [move, ...more] = moves
  if (move === undefined) return 'etcd-deploy change-ip'
  if (more.length === 0) return `etcd-deploy change-ip ${move.node} ${addressBack(move) ?? flagsBack(move)}`
  const map = mapBack(moves)
  if (map !== undefined) return `etcd-deploy change-ip --map ${map}`
  return 'finish the change first, then restore the previous addresses and ports in the inventory, and run etcd-deploy change-ip'
}

function addressBack({ from, to }: Move): string | undefined {
  const hasOne = [from, to].every(({ peer, client }) => peer.address === client.address)
  const hasSamePorts = from.peer.port === to.peer.port && from.client.port === to.client.port
  return hasOne && hasSamePorts ? from.peer.address : undefined
}

/** `--map` replaces addresses everywhere, so it can neither restore ports nor give one address two old ones. */
function mapBack(moves: readonly Move[]): string | undefined {
  const pairs = moves.flatMap(({ from, to }) =>
    (['peer', 'client'] as const).map((kind) => [to[kind].address, from[kind].address] as const),
  )
  const replace = new Map(pairs.filter(([now, before]) => now !== before))
  const leadsBack = moves.every(({ node, from, to }) => sameEndpoints(wished(to, { node, replace }), from))
  return leadsBack ? [...replace].map((pair) => pair.join('=')).join(',') : undefined
}

function flagsBack({ from, to }: Move): string {
  const flags = (['peer', 'client'] as const).flatMap((kind) => [
    ...(from[kind].address === to[kind].address ? [] : [`--${kind} ${from[kind].address}`]),
    ...(from[kind].port === to[kind].port ? [] : [`--${kind}-port ${from[kind].port}`]),
  ])
  return flags.join(' ')
}

function peerHost({ peer: { address, port } }: Endpoints): string {
  return new URL(`http://${address.includes(':') ? `[${address}]` : address}:${port}`).host
}
