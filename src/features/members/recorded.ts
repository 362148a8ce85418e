import { suggest } from '#base/suggest.ts'
import type { EtcdStage } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { hasQuorum, memberList, memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { findStall } from '#preflight/members/stalled-removal.ts'
import { nodeOf } from '#preflight/typed-operation.ts'
import { movesRecorded, ownerDiffers, placeDiffers } from '#session/operation/recorded-places.ts'
import {
  finishLine,
  nothingChanged,
  withoutMemberList,
  type Progress,
  type RecordedOperation,
} from '#session/operation/recorded.ts'
import { memberOperationArgs } from './arguments.ts'
import { removing } from './removal-checks.ts'
import { leaverRecorded } from './removed-member.ts'
import { suspendedChange } from './suspended.ts'

export const recordedAddition = {
  stages: async (record) => {
    const node = nodeOf(record)
    if (node === undefined) return undefined
    const { memberAdd } = await import('../../../playbooks/member-add.ts')
    return { stages: memberAdd.stages, running: { ...(await suspendedChange(record)), joins: node } }
  },
  progress: additionOf,
  differences: (cluster, record) => {
    const { node = '', at } = memberOperationArgs(record)
    return at === undefined ? [] : placeDiffers(cluster, node, at)
  },
} satisfies RecordedOperation

function additionOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const members = memberList(observed)
  if (members === undefined) return withoutMemberList(operation)
  const { node: name = '' } = memberOperationArgs(operation)
  const isAdded = memberOfNode(cluster, name, observed) !== undefined || members.some((member) => member.name === name)
  if (!isAdded) return nothingChanged
  const next = withQuorum(cluster, observed, [
    finishLine(operation),
    `or remove it again: ${suggest`member remove ${name}`}`,
  ])
  return { kind: 'changed', why: `etcd has added ${name} to its member list`, next }
}

export const recordedRemoval = {
  /**
   * Another operation may be paused meanwhile. During a CA rotation, the removal still updates the files of the other
   * members from `pki/`. During a change of addresses, of TLS or of the release, only that operation may change them,
   * so the last stage is omitted.
   */
  stages: async (record) => {
    const leaves = leaverRecorded(record)
    if (leaves === undefined) return undefined
    const { default: playbook, leaving } = await import('../../../playbooks/member-remove.ts')
    const paused = await suspendedChange(record)
    const keepsFiles = paused.clusterAt !== undefined || paused.mixesReleases === true
    return {
      stages: keepsFiles ? leaving : playbook.stages,
      running: { ...paused, ...removing(leaves) },
    }
  },
  progress: removalOf,
  differences: removalDiffers,
} satisfies RecordedOperation

function removalOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const members = memberList(observed)
  const removed = leaverRecorded(operation)
  const stall = findStall(cluster, operation, observed)
  if (stall?.needs === 'vote') return nothingChanged
  if (stall?.needs === 'data') return { kind: 'nothing', doubt: `etcd may have removed ${stall.name} already` }
  if (stall !== undefined) return { kind: 'unknown', why: stall.error.message, next: stall.error.next }
  if (members === undefined || removed === undefined) return withoutMemberList(operation)
  const { id, name } = removed
  if (members.some((member) => member.id === id)) return nothingChanged
  // If the node has since joined again under a new ID, this record is stale and can be cancelled.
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
  const isListed = cluster.nodes.some((each) => each.name === name)
  const current = memberOfNode(cluster, name, observed)
  return [
    ...(isListed && node !== undefined ? placeDiffers(cluster, name, node) : []),
    ...ownerDiffers(cluster, name, id, observed),
    ...(current !== undefined && id !== '' && current.id !== id
      ? [`the record is about member ${id}, but ${name} is member ${current.id}`]
      : []),
  ]
}

export const recordedReplacement = {
  stages: async (record) => {
    const node = nodeOf(record)
    if (node === undefined) return undefined
    return { stages: await replacementStages(record), running: { ...(await suspendedChange(record)), joins: node } }
  },
  progress: replacementOf,
  differences: (cluster, record, observed) => {
    const { node = '', id = '', at } = memberOperationArgs(record)
    const places = [...movesRecorded(record).flatMap(({ from, to }) => [from, to]), ...(at ? [at] : [])]
    return [...placeDiffers(cluster, node, ...places), ...ownerDiffers(cluster, node, id, observed)]
  },
} satisfies RecordedOperation

export async function replacementStages(record: OperationRecord): Promise<readonly EtcdStage[]> {
  const { memberReplace } = await import('../../../playbooks/member-add.ts')
  return memberReplace({ id: memberOperationArgs(record).id ?? '' }).stages
}

function replacementOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const members = memberList(observed)
  if (members === undefined) return withoutMemberList(operation)
  const { id, node = '' } = memberOperationArgs(operation)
  if (members.some((member) => member.id === id)) return nothingChanged
  const next = withQuorum(cluster, observed, [
    finishLine(operation),
    `or continue without it: ${suggest`member remove ${node}`}`,
  ])
  return { kind: 'changed', why: `the old member of ${node} has left the cluster`, next }
}

/** Before 3.5, etcd lists its members without a quorum too, but it changes none. */
function withQuorum(cluster: Cluster, observed: ObservedState, next: string[]): string[] {
  return hasQuorum(cluster, observed) ? next : [`restore the quorum first: ${suggest`status`} shows how`, ...next]
}
