import { suggest } from '#base/suggest.ts'
import type { EtcdStage } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { hasQuorum, memberList, memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { findStall } from '#preflight/members/stalled-removal.ts'
import { operationNode } from '#preflight/typed-operation.ts'
import { movesRecorded, ownerDiffers, addressDifferences } from '#session/operation/recorded-places.ts'
import {
  finishLine,
  nothingChanged,
  unknownWithoutMemberList,
  type ChangesSoFar,
  type RecordedOperation,
} from '#session/operation/recorded.ts'
import { memberOperationArgs } from './arguments.ts'
import { removing } from './removal-checks.ts'
import { leaverRecorded } from './removed-member.ts'
import { suspendedChange } from './suspended.ts'

/**
 * `member add`, `member remove` and `member replace` store a record while they run, so that they can be resumed. Each
 * `recorded…` object in this file interprets such a record for other commands:
 * - `stages` returns the stages of the operation, and in `running` the options with which they run.
 * - `progress` tells whether it has changed anything yet. If not, it can be cancelled.
 * - `differences` lists where the record contradicts the inventory or etcd.
 *
 * A member command can suspend another unfinished operation, such as an upgrade. `suspendedChange` returns the options
 * that keep the cluster as that operation has left it.
 */
export const recordedAddition = {
  stages: async (record) => {
    const node = operationNode(record)
    if (node === undefined) return undefined
    const { memberAdd } = await import('../../../playbooks/member-add.ts')
    return { stages: memberAdd.stages, running: { ...(await suspendedChange(record)), joins: node } }
  },
  progress: additionProgress,
  differences: (cluster, record) => {
    const { node = '', at: endpoints } = memberOperationArgs(record)
    return endpoints === undefined ? [] : addressDifferences(cluster, node, endpoints)
  },
} satisfies RecordedOperation

function additionProgress(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  const members = memberList(observed)
  if (members === undefined) return unknownWithoutMemberList(operation)
  const { node: name = '' } = memberOperationArgs(operation)
  const isAdded = memberOfNode(cluster, name, observed) !== undefined || members.some((member) => member.name === name)
  if (!isAdded) return nothingChanged
  const next = withQuorumAdvice(cluster, observed, [
    finishLine(operation),
    `or remove it again: ${suggest`member remove ${name}`}`,
  ])
  return { kind: 'changed', why: `etcd has added ${name} to its member list`, next }
}

export const recordedRemoval = {
  /**
   * The last stage of a removal updates the files of the remaining members. It is omitted while a change of addresses,
   * of TLS or of the release is suspended, as only that operation may change these files. A suspended CA rotation is no
   * obstacle, as `pki/` has the files that the members need meanwhile.
   */
  stages: async (record) => {
    const removed = leaverRecorded(record)
    if (removed === undefined) return undefined
    const { default: playbook, leaving: stagesWithoutLast } = await import('../../../playbooks/member-remove.ts')
    const suspended = await suspendedChange(record)
    // `clusterAt` is set by a change of addresses or TLS, and `mixesReleases` by a change of the release.
    const mustKeepFiles = suspended.clusterAt !== undefined || suspended.mixesReleases === true
    return {
      stages: mustKeepFiles ? stagesWithoutLast : playbook.stages,
      running: { ...suspended, ...removing(removed) },
    }
  },
  progress: removalProgress,
  differences: removalDiffers,
} satisfies RecordedOperation

function removalProgress(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  const members = memberList(observed)
  const removed = leaverRecorded(operation)
  // A removal is stalled if the cluster has lost its quorum. If the repair needs the vote or the data of the leaving
  // member, the removal must be cancelled first, so report no change. `doubt` tells the user if that is not certain.
  const stall = findStall(cluster, operation, observed)
  if (stall?.needs === 'vote') return nothingChanged
  if (stall?.needs === 'data') return { kind: 'nothing', doubt: `etcd may have removed ${stall.name} already` }
  if (stall !== undefined) return { kind: 'unknown', why: stall.error.message, next: stall.error.next }
  if (members === undefined || removed === undefined) return unknownWithoutMemberList(operation)
  const { id, name } = removed
  if (members.some((member) => member.id === id)) return nothingChanged
  // If the node has since joined again under a new ID, this record is stale and can be cancelled. An empty ID means
  // that the node was no member when the removal began.
  const isBack = memberOfNode(cluster, name, observed) !== undefined
  if (isBack && id !== '') return nothingChanged
  const why = id === '' ? `${name} is no member, and its host is being cleaned up` : `${name} has left the cluster`
  const next = [finishLine(operation), `to add it again, finish the removal, then: ${suggest`member add ${name}`}`]
  return { kind: 'changed', why, next }
}

function removalDiffers(cluster: Cluster, operation: OperationRecord, observed: ObservedState): string[] {
  const removed = leaverRecorded(operation)
  if (removed === undefined) return []
  const { id, name, node } = removed
  const isInInventory = cluster.nodes.some((each) => each.name === name)
  const current = memberOfNode(cluster, name, observed)
  return [
    ...(isInInventory && node !== undefined ? addressDifferences(cluster, name, node) : []),
    ...ownerDiffers(cluster, name, id, observed),
    ...(current !== undefined && id !== '' && current.id !== id
      ? [`the record is about member ${id}, but ${name} is member ${current.id}`]
      : []),
  ]
}

export const recordedReplacement = {
  stages: async (record) => {
    const node = operationNode(record)
    if (node === undefined) return undefined
    return { stages: await replacementStages(record), running: { ...(await suspendedChange(record)), joins: node } }
  },
  progress: replacementProgress,
  differences: (cluster, record, observed) => {
    const { node = '', id = '', at: endpoints } = memberOperationArgs(record)
    const recordedEndpoints = [
      ...movesRecorded(record).flatMap(({ from, to }) => [from, to]),
      ...(endpoints ? [endpoints] : []),
    ]
    return [...addressDifferences(cluster, node, ...recordedEndpoints), ...ownerDiffers(cluster, node, id, observed)]
  },
} satisfies RecordedOperation

export async function replacementStages(record: OperationRecord): Promise<readonly EtcdStage[]> {
  const { memberReplace } = await import('../../../playbooks/member-add.ts')
  return memberReplace({ id: memberOperationArgs(record).id ?? '' }).stages
}

function replacementProgress(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  const members = memberList(observed)
  if (members === undefined) return unknownWithoutMemberList(operation)
  const { id, node = '' } = memberOperationArgs(operation)
  if (members.some((member) => member.id === id)) return nothingChanged
  const next = withQuorumAdvice(cluster, observed, [
    finishLine(operation),
    `or continue without it: ${suggest`member remove ${node}`}`,
  ])
  return { kind: 'changed', why: `the old member of ${node} has left the cluster`, next }
}

/**
 * Without a quorum, advises to restore it first. Before 3.5, etcd lists its members without one, but cannot change
 * them.
 */
function withQuorumAdvice(cluster: Cluster, observed: ObservedState, next: string[]): string[] {
  return hasQuorum(cluster, observed) ? next : [`restore the quorum first: ${suggest`status`} shows how`, ...next]
}
