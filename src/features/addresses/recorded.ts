import { placeText } from '#base/place-text.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, Endpoints } from '#inventory/model.ts'
import { sameEndpoints } from '#inventory/move.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { typedOperation } from '#preflight/typed-operation.ts'
import { moveArgs, movesRecorded, placeDiffers } from '#session/operation/recorded-places.ts'
import {
  finishLine,
  nothingChanged,
  withoutHosts,
  withoutMemberList,
  type JoinRules,
  type Progress,
  type RecordedOperation,
} from '#session/operation/recorded.ts'
import { changeBackLine } from './change-line.ts'
import { membersKeepingOld } from './clients.ts'
import { recoveryProbe } from './probe.ts'
import { changingAddresses } from './stages.ts'
import { updatePeerUrls } from './update-peer-urls.ts'

/** If the record has a name for copies of the data, the operation also recovers the cluster from a lost quorum. */
export const recordedAddressChange = {
  stages: async (record) => {
    const { changeIp, keepOldEndpoints, recoverAddresses } = await import('../../../playbooks/change-ip.ts')
    const { copy } = moveArgs(record)
    const kept = membersKeepingOld(record)
    const running = changingAddresses(movesRecorded(record), kept)
    if (kept.length > 0) return { stages: keepOldEndpoints.stages, running }
    if (copy === undefined) return { stages: changeIp.stages, running }
    return { stages: recoverAddresses({ copy }).stages, running: { ...running, probes: [recoveryProbe] } }
  },
  progress: movesOf,
  joining: (_, record) => Promise.resolve(joiningMovers(record)),
  differences: (cluster, record) =>
    movesRecorded(record).flatMap(({ node, from, to }) => placeDiffers(cluster, node, from, to)),
} satisfies RecordedOperation

/** The other members may be at either end of their moves. No address that only a host claims gets into a certificate. */
function joiningMovers(record: OperationRecord): JoinRules {
  const isOwn = record.claimed !== true
  const clusterDuring = (cluster: Cluster): Cluster => ({
    ...cluster,
    nodes: cluster.nodes.map((node) => {
      const move = movesRecorded(record).find((each) => each.node === node.name)
      const other = move && (sameEndpoints(node, move.from) ? move.to : move.from)
      return other === undefined ? node : { ...node, formerly: { ...other, named: isOwn } }
    }),
  })
  // The new member has no redirects, so etcd must list the others at their new addresses.
  return {
    change: { clusterDuring },
    add: (step) => (isOwn && restoresQuorum(record) ? [updatePeerUrls, step] : [step]),
  }
}

export function restoresQuorum(record: OperationRecord): boolean {
  const operation = typedOperation(record)
  return operation.name === 'change-ip' && operation.restoresQuorum
}

function movesOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const moves = movesRecorded(operation)
  const isRecovery = restoresQuorum(operation)
  const members = memberList(observed)
  const moved = moves.filter(({ node, from, to }) => {
    const on = reached(observed, node)
    const current = on && endpointsOn(cluster, on)
    const urls = members?.filter(({ name }) => name === node).flatMap(({ peerUrls }) => peerUrls) ?? []
    const isKnownThere = peerHost(from) !== peerHost(to) && urls.some((url) => new URL(url).host === peerHost(to))
    // With `--keep-old`, the member listens at both endpoints.
    const isAdvertised = (client: Endpoints['client']): boolean =>
      current?.client.port === client.port && current.client.advertise.join() === client.advertise.join()
    const servesThere = isAdvertised(to.client) && !isAdvertised(from.client)
    return isKnownThere || servesThere || (current !== undefined && sameEndpoints(current, to))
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

function peerHost({ peer }: Endpoints): string {
  return new URL(`http://${placeText(peer)}`).host
}
