import { traitsOf } from '#engine/operation-traits.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'

/**
 * What remains of an unfinished operation after the permanent loss of one member's host. The operation is paused while
 * that member is removed. `nothing`: the operation was only about that member. `in the way`: it adds or removes another
 * member, and must be finished first. Once that other member `hasJoined`, the removal updates the files instead.
 */
export function withoutMember(
  operation: OperationRecord,
  name: NodeName,
  { hasJoined = false } = {},
): OperationRecord | 'nothing' | 'in the way' {
  const { node, moves } = operation.args
  if (traitsOf(operation).formsNewCluster === true) return 'in the way'
  if (node === name || hasJoined) return operation.suspended ?? 'nothing'
  if (typeof node === 'string' || operation.finish === '') return 'in the way'
  if (!Array.isArray(moves)) return operation
  const left = (moves as Move[]).filter((move) => move.node !== name)
  return left.length === 0
    ? (operation.suspended ?? 'nothing')
    : { ...operation, args: { ...operation.args, moves: left } }
}
