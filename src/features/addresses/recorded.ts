import { socketAddressText } from '#base/place-text.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, Endpoints } from '#inventory/model.ts'
import { sameEndpoints } from '#inventory/move.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { typedOperation } from '#preflight/typed-operation.ts'
import { moveArgs, movesRecorded, addressDifferences } from '#session/operation/recorded-places.ts'
import {
  finishLine,
  nothingChanged,
  unknownWithoutHosts,
  unknownWithoutMemberList,
  type JoinRules,
  type ChangesSoFar,
  type RecordedOperation,
} from '#session/operation/recorded.ts'
import { changeBackLine } from './change-line.ts'
import { membersKeepingOld } from './clients.ts'
import { recoveryProbe } from './probe.ts'
import { changingAddresses } from './stages.ts'
import { updatePeerUrls } from './update-peer-urls.ts'

/**
 * Tells other commands what an unfinished `change-ip` means, given its operation record: which stages it runs, how far
 * it has got, and how a member can join meanwhile.
 *
 * The operation has three forms. Normally the members move one by one. With `--keep-old`, they also keep their old
 * client endpoints. A recovery moves all members of a cluster without quorum together, and copies their data first.
 */
export const recordedAddressChange = {
  stages: async (record) => {
    const { changeIp, keepOldEndpoints, recoverAddresses } = await import('../../../playbooks/change-ip.ts')
    // Only a recovery has this name.
    const { copy: dataCopyName } = moveArgs(record)
    const keepingOld = membersKeepingOld(record)
    // `running` tells the run of these stages which addresses the members have in each of them.
    const running = changingAddresses(movesRecorded(record), keepingOld)
    if (keepingOld.length > 0) return { stages: keepOldEndpoints.stages, running }
    if (dataCopyName === undefined) return { stages: changeIp.stages, running }
    return { stages: recoverAddresses({ copy: dataCopyName }).stages, running: { ...running, probes: [recoveryProbe] } }
  },
  progress: addressChangeProgress,
  joining: (_, record) => Promise.resolve(rulesForJoining(record)),
  differences: (cluster, record) =>
    movesRecorded(record).flatMap(({ node, from, to }) => addressDifferences(cluster, node, from, to)),
} satisfies RecordedOperation

/**
 * The rules for a member that joins during an unfinished `change-ip`. The other members may be at their old or new
 * addresses. An address from an unverified record gets into no certificate.
 */
function rulesForJoining(record: OperationRecord): JoinRules {
  // `claimed` marks a record that only the hosts have, which may be forged.
  const isVerified = record.claimed !== true
  const clusterDuring = (cluster: Cluster): Cluster => ({
    ...cluster,
    nodes: cluster.nodes.map((node) => {
      const move = movesRecorded(record).find((each) => each.node === node.name)
      const otherEndpoints = move && (sameEndpoints(node, move.from) ? move.to : move.from)
      // `formerly` is the node's second set of endpoints, and `named` puts them into its certificates.
      return otherEndpoints === undefined ? node : { ...node, formerly: { ...otherEndpoints, named: isVerified } }
    }),
  })
  // During a recovery, the other hosts redirect old addresses to new ones. The new member has no such redirects, so
  // update the peer URLs in etcd's list before the step that adds it.
  return {
    change: { clusterDuring },
    add: (step) => (isVerified && restoresQuorum(record) ? [updatePeerUrls, step] : [step]),
  }
}

/** Whether this is the record of a `change-ip` that has begun without quorum, and so recovers the cluster. */
export function restoresQuorum(record: OperationRecord): boolean {
  const operation = typedOperation(record)
  return operation.name === 'change-ip' && operation.restoresQuorum
}

/** Finds out whether the operation has changed anything yet, which decides whether it can still be cancelled. */
function addressChangeProgress(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  const moves = movesRecorded(operation)
  const isRecovery = restoresQuorum(operation)
  const members = memberList(observed)
  const moved = moves.filter(({ node, from, to }) => {
    const hostState = reached(observed, node)
    const configured = hostState && endpointsOn(cluster, hostState)
    const urls = members?.filter(({ name }) => name === node).flatMap(({ peerUrls }) => peerUrls) ?? []
    const isListedAtNew = peerHost(from) !== peerHost(to) && urls.some((url) => new URL(url).host === peerHost(to))
    // With `--keep-old`, a member that has moved still listens at its old endpoint, so compare what it advertises.
    const isAdvertised = (client: Endpoints['client']): boolean =>
      configured?.client.port === client.port && configured.client.advertise.join() === client.advertise.join()
    const servesClientsAtNew = isAdvertised(to.client) && !isAdvertised(from.client)
    return isListedAtNew || servesClientsAtNew || (configured !== undefined && sameEndpoints(configured, to))
  })
  // `chains` lists the tools, such as iptables, with which a recovery redirects the old addresses on that host.
  const isRedirected = reachedHosts(observed).some(([, { recovery }]) => (recovery?.chains.length ?? 0) > 0)
  if (moved.length > 0 || isRedirected) {
    const names = moved.map(({ node }) => node).join(', ')
    const why = moved.length > 0 ? `${names} uses the new address already` : 'hosts redirect the old addresses already'
    const back = isRecovery ? [] : [`or move back: ${changeBackLine(moves)}`]
    return { kind: 'changed', why, next: [finishLine(operation), ...back] }
  }
  // Nothing seems changed. But without the host of each moving member, or without the member list, that is unknown.
  const absent = moves.map(({ node }) => node).filter((name) => reached(observed, name) === undefined)
  if (absent.length > 0) return unknownWithoutHosts(cluster, absent, observed)
  return members === undefined && !isRecovery ? unknownWithoutMemberList(operation) : nothingChanged
}

function peerHost({ peer }: Endpoints): string {
  return new URL(`http://${socketAddressText(peer)}`).host
}
